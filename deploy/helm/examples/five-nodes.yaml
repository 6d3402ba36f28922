# Five nodes in zones that are several milliseconds apart. The first pod is the preferred leader, then the second.
nodes: 5
seats: 5
leaderPriority: [2, 1]
resources:
  limits: {memory: 4Gi}
