# An ensemble of three servers on one machine. docs/Containers.md explains how to build the image.
#
#     docker compose -f Sources/Deployment/compose.yaml up --wait
name: conclave

x-server: &server
  image: conclave:0.1.0
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-environment: &environment
  ZOO_SERVERS: >-
    server.1=conclave1:2888:3888;2181
    server.2=conclave2:2888:3888;2181
    server.3=conclave3:2888:3888;2181
  # Without this setting, the image keeps every snapshot and log. The unit is hours.
  ZOO_AUTOPURGE_PURGEINTERVAL: "1"

# The ports are published on the loopback address only, because they have neither TLS nor authentication.
services:
  conclave1:
    <<: *server
    environment:
      <<: *environment
      CONCLAVE_MY_ID: "1"
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["data1:/data", "datalog1:/datalog"]
  conclave2:
    <<: *server
    environment:
      <<: *environment
      CONCLAVE_MY_ID: "2"
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data", "datalog2:/datalog"]
  conclave3:
    <<: *server
    environment:
      <<: *environment
      CONCLAVE_MY_ID: "3"
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data", "datalog3:/datalog"]

volumes:
  data1:
  data2:
  data3:
  datalog1:
  datalog2:
  datalog3:
