# Three nodes on this machine, each with a volume of its own, and a proxy:
#
#   make image
#   export REDFENCE_PASSWORD="$(openssl rand -hex 24)" REDFENCE_CLUSTER_SECRET="$(openssl rand -hex 32)"
#   docker compose -f deploy/compose.yaml up --wait
#
# The two variables can also stand in a file .env beside this one. REDFENCE_IMAGE names an image other than that of `make image`.
# Clients use 127.0.0.1:6379, 6479 or 6579, and Redlock clients 127.0.0.1:6381, 6382 and 6383, one seat of each node. The console is at
# http://127.0.0.1:8379/. Sentinel clients use 127.0.0.1:26379, 26479 and 26579.
#
# The proxy fails over for clients without such settings: 127.0.0.1:6679, or the seats 6681, 6682 and 6683. In the compose network its
# host is proxy, with the same ports.
#
# The nodes report these published addresses, which lead elsewhere inside a container. A client in the compose network uses n1:6379,
# n2:6379 and n3:6379, without Sentinel or Cluster mode. If it needs one of these modes, remove the variables that end in _ADVERTISE: the
# nodes then report their names, and the two modes work only inside the network.
# Run `redfence cluster status` on the host: inside a container it can't reach the other nodes at these addresses.
name: redfence

x-node: &node
  image: ${REDFENCE_IMAGE:-redfence}
  # Mount a settings file there to override the defaults below. An image that is too old for them lacks the file and fails, where it
  # would otherwise start three separate clusters.
  command: [serve, --config, /redfence.yaml]
  restart: unless-stopped
  stop_grace_period: 10s
  # Healthy is a node that can serve; compose restarts none that isn't.
  healthcheck:
    test: [CMD, /redfence, cluster, status, --check]
    interval: 5s
    timeout: 10s
    start_period: 30s

x-settings: &settings
  REDFENCE_DEFAULT_CLUSTER: n1=n1:7379,n2=n2:7379,n3=n3:7379
  REDFENCE_DEFAULT_RAFT_LISTEN: ":7379"
  REDFENCE_DEFAULT_SENTINEL_LISTEN: ":26379"
  REDFENCE_DEFAULT_SEATS_ADVERTISE: 127.0.0.1:6381,127.0.0.1:6382,127.0.0.1:6383 # each seat is published at one node
  REDFENCE_PASSWORD: ${REDFENCE_PASSWORD:?set the password of clients}
  REDFENCE_CLUSTER_SECRET: ${REDFENCE_CLUSTER_SECRET:?set the secret of the nodes, the same at each start}

services:
  n1:
    <<: *node
    environment:
      <<: *settings
      REDFENCE_DEFAULT_NODE_ID: n1
      REDFENCE_DEFAULT_ADVERTISE: 127.0.0.1:6379
      REDFENCE_DEFAULT_SENTINEL_ADVERTISE: 127.0.0.1:26379
      REDFENCE_DEFAULT_HTTP_ADVERTISE: 127.0.0.1:8379
    volumes: ["n1:/data"]
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:6381:6381", "127.0.0.1:8379:8379", "127.0.0.1:26379:26379"]
  n2:
    <<: *node
    environment:
      <<: *settings
      REDFENCE_DEFAULT_NODE_ID: n2
      REDFENCE_DEFAULT_ADVERTISE: 127.0.0.1:6479
      REDFENCE_DEFAULT_SENTINEL_ADVERTISE: 127.0.0.1:26479
      REDFENCE_DEFAULT_HTTP_ADVERTISE: 127.0.0.1:8479
    volumes: ["n2:/data"]
    ports: ["127.0.0.1:6479:6379", "127.0.0.1:6382:6382", "127.0.0.1:8479:8379", "127.0.0.1:26479:26379"]
  n3:
    <<: *node
    environment:
      <<: *settings
      REDFENCE_DEFAULT_NODE_ID: n3
      REDFENCE_DEFAULT_ADVERTISE: 127.0.0.1:6579
      REDFENCE_DEFAULT_SENTINEL_ADVERTISE: 127.0.0.1:26579
      REDFENCE_DEFAULT_HTTP_ADVERTISE: 127.0.0.1:8579
    volumes: ["n3:/data"]
    ports: ["127.0.0.1:6579:6379", "127.0.0.1:6383:6383", "127.0.0.1:8579:8379", "127.0.0.1:26579:26379"]
  # Creates the cluster at the first start, and records that in a volume of its own. Nodes that lose their volumes later wait for an operator.
  init:
    image: ${REDFENCE_IMAGE:-redfence}
    command: [cluster, init, --raft-addr, "n1:7379", --wait, 2m, --once, /data/created]
    environment:
      REDFENCE_CLUSTER_SECRET: ${REDFENCE_CLUSTER_SECRET:?set the secret of the nodes, the same at each start}
    depends_on: [n1, n2, n3]
    healthcheck: {disable: true}
    volumes: ["init:/data"]
  proxy:
    <<: *node
    depends_on:
      init: {condition: service_completed_successfully} # otherwise `up --wait` takes its exit for a failure
    # Not on port 6379: n1 reports 127.0.0.1:6379, which would lead to the proxy itself. --insecure allows ports without TLS; clients
    # still need the password.
    command: [proxy, --addr, "n1:6379,n2:6379,n3:6379", --listen, ":6679", --seats, ":6681,:6682,:6683", --http-listen, ":8380", --insecure]
    healthcheck:
      test: [CMD, /redfence, health, --http-listen, ":8380"]
      interval: 5s
      timeout: 10s
    ports: ["127.0.0.1:6679:6679", "127.0.0.1:6681:6681", "127.0.0.1:6682:6682", "127.0.0.1:6683:6683", "127.0.0.1:8380:8380"]

volumes:
  init:
  n1:
  n2:
  n3:
