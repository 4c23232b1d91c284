# Three secured nodes on one machine. docs/operating/containers.md has the commands.
name: caucus

x-node: &node
  image: caucus:local
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [caucus]
  environment:
    CAUCUS_SECRET_FILE: /run/secrets/caucus

services:
  caucus-1:
    <<: *node
    command: node --id 1 --public-addr caucus-1 --join caucus-2:10000,caucus-3:10000
    ports: ["127.0.0.1:10001:10000"]
    volumes: ["data-1:/data"]
  caucus-2:
    <<: *node
    command: node --id 2 --public-addr caucus-2 --join caucus-1:10000,caucus-3:10000
    ports: ["127.0.0.1:10002:10000"]
    volumes: ["data-2:/data"]
  caucus-3:
    <<: *node
    command: node --id 3 --public-addr caucus-3 --join caucus-1:10000,caucus-2:10000
    ports: ["127.0.0.1:10003:10000"]
    volumes: ["data-3:/data"]

volumes:
  data-1:
  data-2:
  data-3:

secrets:
  caucus:
    file: secrets/caucus
