# An ensemble of three servers on one machine. docs/operations/Containers.md explains how to build the image,
# and docs/operations/Recovery.md what to do after lost volumes.
#
#     docker compose -f Sources/Deployment/compose.yaml up --wait
name: conclave

x-server: &server
  image: conclave:0.5.0
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment:
    # The host conclave-0 is server 1.
    CONCLAVE_MY_ID: ordinal
    ZOO_SERVERS: >-
      server.1=conclave-0:2888:3888;2181
      server.2=conclave-1:2888:3888;2181
      server.3=conclave-2:2888:3888;2181
    # The admin port has no login here, and only the health check needs it.
    CONCLAVE_CFG_ADMIN_SERVER_ADDRESS: 127.0.0.1

# The ports are published on the loopback address only, because they have neither TLS nor authentication.
services:
  conclave-0:
    <<: *server
    hostname: conclave-0
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["data-0:/data", "datalog-0:/datalog"]
  conclave-1:
    <<: *server
    hostname: conclave-1
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data-1:/data", "datalog-1:/datalog"]
  conclave-2:
    <<: *server
    hostname: conclave-2
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data-2:/data", "datalog-2:/datalog"]

volumes:
  data-0:
  data-1:
  data-2:
  datalog-0:
  datalog-1:
  datalog-2:
