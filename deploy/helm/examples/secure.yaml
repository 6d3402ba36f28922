# Three zones, TLS, users, an audit log and backups.
auth:
  password: {secretName: ""}
  users: {secretName: redfence}
tls:
  fromClusterSecret: true
settings:
  audit-log: stdout
backup:
  claimName: redfence-backups
  user: backup
  password: {secretName: redfence, key: backup}
