image: busybox:1.37
# What the pod prints.
message: hello
