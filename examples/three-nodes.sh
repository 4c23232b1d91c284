# For the examples to source: starts three nodes that serve the etcd API, and ends every background job
# of the script when that ends. Sets WORK_DIR, and ETCD_HOSTS to their three addresses.
#   PORT_BASE   the first of the ports on 127.0.0.1; an example takes up to 20. Default 22001
#   WORK_DIR    folder for data and logs; default: a temporary one, which is removed at the end

caucus=$(dirname "${BASH_SOURCE[0]}")/../packages/cli/bin/caucus.js
PORT_BASE=${PORT_BASE:-22001}
temporary=""
[[ -n ${WORK_DIR:-} ]] || WORK_DIR=$(mktemp -d) temporary=$WORK_DIR
mkdir -p "$WORK_DIR"
export WORK_DIR

# The latest job goes first, because it needs the earlier ones while it stops.
stop_jobs() {
  for pid in $(jobs -p | sed '1!G;h;$!d'); do
    kill "$pid" 2>/dev/null && wait "$pid" || true
  done
  [[ -z $temporary ]] || rm -rf "$temporary"
}
trap stop_jobs EXIT
trap 'exit 0' INT TERM

# wait_for WHAT COMMAND…: repeats the command for two minutes at most.
wait_for() {
  for _ in $(seq 240); do
    "${@:2}" >/dev/null 2>&1 && return
    sleep 0.5
  done
  echo "gave up waiting for $1; the logs end like this:" >&2
  tail -n 5 "$WORK_DIR"/*.log >&2
  exit 1
}

addresses() { echo "127.0.0.1:$1,127.0.0.1:$(($1 + 1)),127.0.0.1:$(($1 + 2))"; }
ETCD_HOSTS=$(addresses $((PORT_BASE + 3)))
# start_node ID: also notes the process id in node_pids.
start_node() {
  node "$caucus" node --id "$1" --data-dir "$WORK_DIR/caucus-$1" --join "$(addresses "$PORT_BASE")" \
    --listen "127.0.0.1:$((PORT_BASE + $1 - 1))" --etcd-addr "127.0.0.1:$((PORT_BASE + $1 + 2))" \
    >>"$WORK_DIR/caucus-$1.log" 2>&1 &
  node_pids[$1]=$!
  echo "Caucus node $1 has the process id $!"
}
for id in 1 2 3; do start_node "$id"; done
for host in ${ETCD_HOSTS//,/ }; do wait_for "Caucus at $host" curl -fs "http://$host/health"; done
