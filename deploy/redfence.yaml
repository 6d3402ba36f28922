# Settings of the node that systemd starts: `systemctl restart redfence` after a change. Each is a flag of `redfence serve`, too;
# redfence-serve(1) has them all. As they are, the node is a cluster of its own that serves this machine alone.

#node-id: n1

# Clients on other machines need a password, and other nodes the cluster secret. To make them, the same for all nodes:
#   umask 027
#   openssl rand -hex 24 >/etc/redfence/password
#   openssl rand -hex 32 >/etc/redfence/cluster-secret
#password-file: /etc/redfence/password
#cluster-secret-file: /etc/redfence/cluster-secret

# With tls:// before an address, the node issues its own certificate from the cluster secret.
#listen: 10.0.0.1:6379
#seats: 10.0.0.1:6381,10.0.0.1:6382,10.0.0.1:6383
#raft-listen: 10.0.0.1:7379

# The same line on each node, before its first start. Then run `redfence cluster init` once.
#cluster: n1=10.0.0.1:7379,n2=10.0.0.2:7379,n3=10.0.0.3:7379
