# Three nodes on one host, for `podman-compose` and `docker compose`. First create the volumes ns1-config,
# ns2-config and ns3-config with the files of each node, as described in docs/containers.md.
# Each node writes daily backups to /var/lib/eider/backups in its volume. Copy them elsewhere: `down -v` deletes them.

x-node: &node
  image: eider:${VERSION:?set the version, for example VERSION=1.8.0}
  # After a reboot, podman-restart.service starts the containers with this policy.
  restart: always
  # A node needs no capabilities and only writes to its volume and /tmp.
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]

services:
  ns1:
    <<: *node
    container_name: ns1
    command: node -n ns1 -c /etc/eider/cluster-config.json -d /var/lib/eider
    ports: ["5301:10053/udp", "5301:10053/tcp"]
    volumes: ["ns1-config:/etc/eider:ro", "ns1:/var/lib/eider"]
  ns2:
    <<: *node
    container_name: ns2
    command: node -n ns2 -c /etc/eider/cluster-config.json -d /var/lib/eider
    ports: ["5302:10053/udp", "5302:10053/tcp"]
    volumes: ["ns2-config:/etc/eider:ro", "ns2:/var/lib/eider"]
  ns3:
    <<: *node
    container_name: ns3
    command: node -n ns3 -c /etc/eider/cluster-config.json -d /var/lib/eider
    ports: ["5303:10053/udp", "5303:10053/tcp"]
    volumes: ["ns3-config:/etc/eider:ro", "ns3:/var/lib/eider"]

volumes:
  ns1-config: {name: ns1-config, external: true}
  ns2-config: {name: ns2-config, external: true}
  ns3-config: {name: ns3-config, external: true}
  ns1: {name: ns1}
  ns2: {name: ns2}
  ns3: {name: ns3}
