# Build the operator first, on Linux: cargo build --release --no-default-features
# The base image needs a C library that is at least as new as that machine's.
FROM gcr.io/distroless/cc-debian13:nonroot
COPY target/release/nimbus-operator /usr/bin/
USER 65532:65532
ENTRYPOINT ["/usr/bin/nimbus-operator"]
