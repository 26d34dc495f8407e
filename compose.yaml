# SPDX-License-Identifier: Apache-2.0
# Three nodes on one machine, reachable only from it. Set PGPASSWORD and CLUSTER_SECRET; see docs/deployment.md.
x-node: &node
  build: .
  restart: unless-stopped
  stop_grace_period: 1m
  secrets: [password, cluster-secret]

x-environment: &environment
  SEED_HOSTS: node1 node2 node3
  PASSWORD_FILE: /run/secrets/password
  CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  DBASPOT_HTTP_TLS: "off"
  DBASPOT_MEMORY_LIMIT: 1GB

services:
  node1:
    <<: *node
    environment: {<<: *environment, NODE_HOST: node1}
    ports: ["127.0.0.1:5441:5432", "127.0.0.1:8441:8080"]
    volumes: ["node1:/var/lib/dbaspot"]
  node2:
    <<: *node
    environment: {<<: *environment, NODE_HOST: node2}
    ports: ["127.0.0.1:5442:5432", "127.0.0.1:8442:8080"]
    volumes: ["node2:/var/lib/dbaspot"]
  node3:
    <<: *node
    environment: {<<: *environment, NODE_HOST: node3}
    ports: ["127.0.0.1:5443:5432", "127.0.0.1:8443:8080"]
    volumes: ["node3:/var/lib/dbaspot"]

volumes: {node1: {}, node2: {}, node3: {}}

secrets:
  password: {environment: PGPASSWORD}
  cluster-secret: {environment: CLUSTER_SECRET}
