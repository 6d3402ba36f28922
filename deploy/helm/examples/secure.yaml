# Three zones, TLS for clients, mTLS between the nodes, users, an audit log and backups.
auth:
  password: {secretName: ""}
  users: {secretName: redfence}
tls:
  secretName: redfence-tls
  raftSecretName: redfence-tls
settings:
  audit-log: stdout
backup:
  claimName: redfence-backups
  user: backup
  password: {secretName: redfence, key: backup}
