# Settings of the proxy that systemd starts: `systemctl restart redfence-proxy` after a change. Each is a flag of `redfence proxy`, too;
# redfence-proxy(1) has them all. The proxy doesn't start without addr.

# The shared ports of the nodes, the preferred one first. For TLS, put tls:// before each, and set cacert.
#addr: 10.0.0.1:6379,10.0.0.2:6379,10.0.0.3:6379

# Choose other ports if a node or Redis on this machine has these. Redlock clients need as many seats as the cluster has.
#listen: 127.0.0.1:6379
#seats: 127.0.0.1:6381,127.0.0.1:6382,127.0.0.1:6383
#unix-socket: /run/redfence-proxy/socket

# /metrics, /healthz and /readyz.
http-listen: 127.0.0.1:8380
