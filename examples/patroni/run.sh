#!/usr/bin/env bash
# Runs two PostgreSQL servers under Patroni on three nodes of Caucus, until Ctrl+C. See README.md.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
for program in patroni openssl curl; do
  command -v "$program" >/dev/null || { echo "$program is not installed; see $here/README.md" >&2 && exit 2; }
done
source "$here/../three-nodes.sh"

for place in 1 2; do
  port=$((PORT_BASE + 4 + 2 * place))
  ETCD_HOSTS=$ETCD_HOSTS "$here/server.sh" "pg$place" "$port" $((port + 1)) >"$WORK_DIR/pg$place.log" 2>&1 &
  echo "Patroni pg$place has the process id $!"
  wait_for "PostgreSQL pg$place" curl -fs "http://127.0.0.1:$((port + 1))/read-only"
done
cat <<END
Patroni runs on Caucus. In another terminal:

  patronictl -c $WORK_DIR/pg1/patroni.yml list
  patronictl -c $WORK_DIR/pg1/patroni.yml switchover --force
  npx caucus kv get /service/example/leader --endpoint 127.0.0.1:$PORT_BASE
END
wait
