#!/usr/bin/env bash
# server.sh NAME POSTGRES_PORT REST_PORT: runs Patroni with one PostgreSQL server on loopback.
#   ETCD_HOSTS   the etcd addresses of Caucus, with commas between them
#   STORE        instead: the whole line of the configuration that says where Caucus is
#   WORK_DIR     folder in which NAME/ gets the data and the configuration
set -euo pipefail
name=$1 home=$WORK_DIR/$1
bin_dir=$(dirname "$(ls /usr/lib/postgresql/*/bin/initdb 2>/dev/null | tail -n 1 | grep . || command -v initdb)")
store=${STORE:-"etcd3: {hosts: \"$ETCD_HOSTS\"}"}
mkdir -p "$home"
[[ -f $WORK_DIR/password ]] || (umask 077 && openssl rand -hex 16 >"$WORK_DIR/password")
password=$(<"$WORK_DIR/password")
umask 077
cat >"$home/patroni.yml" <<END
scope: example
name: $name
$store
restapi: {listen: "127.0.0.1:$3", connect_address: "127.0.0.1:$3"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5}
  pg_hba: [host all all 127.0.0.1/32 scram-sha-256, host replication all 127.0.0.1/32 scram-sha-256]
postgresql:
  listen: 127.0.0.1:$2
  connect_address: 127.0.0.1:$2
  data_dir: $home/data
  bin_dir: $bin_dir
  pgpass: $home/pgpass
  parameters: {unix_socket_directories: ""}
  authentication:
    superuser: {username: postgres, password: "$password"}
    replication: {username: replicator, password: "$password"}
watchdog: {mode: "off"}
END
cd "$home"
((EUID == 0)) || exec patroni patroni.yml
# PostgreSQL refuses to run as root.
chown -R postgres "$home"
chmod o+x "$WORK_DIR"
HOME=$home exec setpriv --reuid postgres --regid postgres --init-groups patroni patroni.yml
