# docs/kubernetes.md explains these values, and examples/ has sets of them.

# The image is in no public registry: push it to yours. The default tag is the chart's appVersion.
image:
  repository: redfence
  tag: "" # may end with @sha256:...
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets, in addition to global.imagePullSecrets

# The name of the Service and the prefix of all other names. By default it is the release's name, with -redfence unless it has that word.
fullnameOverride: ""

# 3 or 5 of each. Seats are the ports that a Redlock client lists as its masters.
nodes: 3
seats: 3
# An upgrade to another number of nodes or seats, or to a lower memory limit, is refused unless the new value is repeated here.
confirmResize:
  nodes: 0
  seats: 0
  memory: ""

# A Job creates the cluster at the first install. Under Argo CD, set this to false afterwards.
init: true

# zones: each node on its own host, and only a minority in any zone. That needs at least three zones.
# hosts: each on its own host, and in different zones if possible.
# none: anywhere, to try the cluster on one machine.
spread: zones
# A priority of 0 to 100 for each pod, in order: [0, 1] prefers the second pod as the leader.
leaderPriority: []

# Keys of existing Secrets. An empty secretName leaves the item out.
auth:
  password: {secretName: redfence, key: password} # of the default user
  clusterSecret: {secretName: redfence, key: cluster}
  users: {secretName: "", key: users.acl} # an ACL file

# TLS for clients is on the ports 6380 and 26380, the seats and HTTP. The nodes always speak TLS with one another.
tls:
  fromClusterSecret: false # true: each node issues its own certificate for clients
  names: [] # further IP addresses for that certificate, and names for clients that send no SNI
  caSecretName: redfence-ca # for backups and Prometheus: a Secret with the ca.crt that `redfence cluster ca` prints
  # Or your own CA: existing Secrets with tls.crt, tls.key and ca.crt, as cert-manager writes them.
  secretName: "" # the certificate for clients
  keepPlain: false # while clients change to TLS: 6379 and 26379 stay open, and the seats stay plain
  clientCASecretName: "" # mTLS: clients need a certificate of the ca.crt in this Secret
  certificateUsers: false # a client's certificate names its user
  raftSecretName: "" # mTLS between the nodes. Its CA must sign nothing but nodes

# Further settings of docs/config.md, such as {heartbeat: 500ms, log-format: json}.
settings: {}

# --maxmemory is a quarter of the memory limit. The memory request is the limit unless you set it. A CPU limit below 1 also lowers the
# default CPU request.
resources:
  requests: {cpu: "1"}
  limits: {memory: 1Gi}

# Of the jobs of init and of the backups. By default they have the nodes' resources, reduced to 250m of CPU and 256Mi unless Helm sees a
# LimitRange with a minimum or a ratio. helm template and Argo CD see none.
jobResources: {requests: {}, limits: {}}

# The volume of each node.
storage:
  size: 10Gi
  className: ""

# How long a pod serves after it has left the Service. It also separates the restarts of a rollout, and should outlast the DNS caches of
# clients that connect to the pods' names.
preStopSeconds: 30

# Only the nodes, and the Job of init, may reach the raft port.
networkPolicy: true

commonLabels: {} # of all objects and pods, but not of the volumes
service:
  annotations: {} # of the clients' Service
  preferSameZone: false # true routes clients to a node in their zone. Needs Kubernetes 1.31; see docs/kubernetes.md#same-zone-routing

# For the pods of the nodes.
podAnnotations: {}
podLabels: {}
affinity: {} # podAntiAffinity needs spread: none

# For the pods of the nodes and of the jobs.
serviceAccount:
  name: "" # an existing one. It needs no permissions
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
openShift: false # true leaves out the ids 65532, so that OpenShift assigns its own

# A CronJob that writes backups to an existing PersistentVolumeClaim.
backup:
  claimName: "" # empty for no backups
  schedule: "0 * * * *"
  keep: 48 # of the present cluster; backups from before a restore stay until you delete them
  user: "" # a user with +@cluster; empty for the default user, with auth.password
  password: {secretName: "", key: password}
  certificateSecretName: "" # for mTLS: a Secret with tls.crt and tls.key

# For the Prometheus Operator.
monitoring:
  podMonitor: false
  alerts: false # the rules cover all clusters of a Prometheus, so one release is enough
  labels: {} # by which your Prometheus selects both
  # The label that gets the value <namespace>/<name>, and by which the alerts group. If your Prometheus has an external label "cluster",
  # set another name in all releases, such as redfence_cluster.
  clusterLabel: cluster
