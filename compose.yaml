# Three secured nodes on one machine. docs/operating/deployment.md has the commands.
name: caucus

x-node: &node
  image: caucus:local
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 60s
  # It collects the orphans of a --backup-command, which the node can't.
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Compose restarts no unhealthy container, so this can ask for readiness, which "up --wait" then awaits.
  healthcheck:
    test: [CMD, caucus-probe, /readyz]
    # Docker starts runc for each check, which costs far more than the probe, so don't ask more often.
    interval: 10s
    timeout: 5s
    start_period: 5m
  environment:
    CAUCUS_SECRET_FILE: /run/secrets/caucus
    CAUCUS_ETCD_ADDR: "[::]:2379"
    CAUCUS_LOG_FORMAT: json

# A folder, because a mounted file keeps its old content when an editor replaces it.
x-secret: &secret
  type: bind
  source: ./secrets/caucus
  target: /run/secrets/caucus
  read_only: true
  bind: { create_host_path: false }

# Commands such as "caucus kv revert" need a writable /tmp. As a volume, it takes no memory.
services:
  caucus-1:
    <<: *node
    command: node --id 1 --public-addr caucus-1 --join caucus-2:10000,caucus-3:10000
    ports: ["127.0.0.1:10001:10000", "127.0.0.1:12379:2379"]
    volumes: ["data-1:/data", *secret, "tmp-1:/tmp"]
  caucus-2:
    <<: *node
    command: node --id 2 --public-addr caucus-2 --join caucus-1:10000,caucus-3:10000
    ports: ["127.0.0.1:10002:10000", "127.0.0.1:12380:2379"]
    volumes: ["data-2:/data", *secret, "tmp-2:/tmp"]
  caucus-3:
    <<: *node
    command: node --id 3 --public-addr caucus-3 --join caucus-1:10000,caucus-2:10000
    ports: ["127.0.0.1:10003:10000", "127.0.0.1:12381:2379"]
    volumes: ["data-3:/data", *secret, "tmp-3:/tmp"]

volumes:
  data-1:
  data-2:
  data-3:
  tmp-1:
  tmp-2:
  tmp-3:
