# Three members on one machine: `docker compose up`. The guide is docs/servers/compose.md.
#   clients:    localhost:2181,localhost:2182,localhost:2183
#   dashboard:  http://localhost:8081/dashboard/
#   metrics:    zoo1:7000, zoo2:7000 and zoo3:7000, for other services of this project
# There is no authentication, so the ports are published only on this machine.
name: zkcluster

x-member: &member
  build: .
  restart: unless-stopped
  mem_limit: 512m

x-settings: &settings
  ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181
  # Keep only the three newest snapshots and the logs that they need.
  ZOO_AUTOPURGE_PURGEINTERVAL: 1
  ZOO_4LW_COMMANDS_WHITELIST: srvr,mntr,conf,ruok
  ZOO_CFG_EXTRA: >-
    dashboard.enabled=true
    dashboard.links=1=http://localhost:8081,2=http://localhost:8082,3=http://localhost:8083
    metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider

services:
  zoo1:
    <<: *member
    hostname: zoo1
    environment:
      <<: *settings
      ZOO_MY_ID: 1
    ports: ["127.0.0.1:2181:2181", "127.0.0.1:8081:8080"]
    volumes: ["zoo1-data:/data", "zoo1-datalog:/datalog"]
  zoo2:
    <<: *member
    hostname: zoo2
    environment:
      <<: *settings
      ZOO_MY_ID: 2
    ports: ["127.0.0.1:2182:2181", "127.0.0.1:8082:8080"]
    volumes: ["zoo2-data:/data", "zoo2-datalog:/datalog"]
  zoo3:
    <<: *member
    hostname: zoo3
    environment:
      <<: *settings
      ZOO_MY_ID: 3
    ports: ["127.0.0.1:2183:2181", "127.0.0.1:8083:8080"]
    volumes: ["zoo3-data:/data", "zoo3-datalog:/datalog"]

# Each member needs both volumes: /data has the snapshots, and /datalog all writes since then.
volumes:
  zoo1-data:
  zoo1-datalog:
  zoo2-data:
  zoo2-datalog:
  zoo3-data:
  zoo3-datalog:
