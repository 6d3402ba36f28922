# Add to secure.yaml: each client needs a certificate, which names its user.
tls:
  clientCASecretName: redfence-clients
  certificateUsers: true
backup:
  user: ""
  password: {secretName: ""}
  certificateSecretName: redfence-backup-tls
