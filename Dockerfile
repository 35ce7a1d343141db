# The operator's image, for systems on which `cargo xtask image` does not run. No test builds this file.
FROM rust:1.95-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked --package kubepkg-operator

FROM debian:bookworm-slim
# Only drafts need git and ssh. ssh refuses a user without a name.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates git openssh-client \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 65532 --home-dir /tmp --no-create-home nonroot
COPY --from=build /src/target/release/kubepkg-operator /usr/bin/
USER 65532:65532
ENV HOME=/tmp
ENTRYPOINT ["/usr/bin/kubepkg-operator"]
