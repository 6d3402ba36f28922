apiVersion: v2
name: redfence
description: A lock server that speaks the Redis protocol and replicates through Raft
home: https://github.com/redfence/redfence
keywords: [lock, redlock, redis, raft, fencing]
# A release sets both to its version. In a clone the chart uses the tag of `make image`.
version: 0.0.0
appVersion: latest
# For the sleep action of preStop.
kubeVersion: ">=1.30.0-0"
