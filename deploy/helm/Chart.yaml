apiVersion: v2
name: redfence
description: A lock server that speaks the Redis protocol and replicates through Raft
home: https://github.com/redfence/redfence
keywords: [lock, redlock, redis, raft, fencing]
version: 0.5.0
appVersion: 0.5.0
annotations: {redfence/image-tag: latest} # the tag of `make image`; `make release` deletes this line
# For the sleep action of preStop.
kubeVersion: ">=1.30.0-0"
