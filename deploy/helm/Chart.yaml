apiVersion: v2
name: redfence
description: A lock server that speaks the Redis protocol and replicates through Raft
home: https://github.com/redfence/redfence
keywords: [lock, redlock, redis, raft, fencing]
# appVersion is the default image tag: that of `make image` in a clone. `make release` sets both to its version.
version: 0.9.0
appVersion: latest
# For the sleep action of preStop.
kubeVersion: ">=1.30.0-0"
