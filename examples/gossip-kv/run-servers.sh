#!/usr/bin/env bash
# Runs five nodes of the gossip key-value store on this machine: starts them, prints commands to
# try, and stops them all on Enter, on Ctrl+C, or when the input ends.
#
# Needs bash, Node.js, and curl for the commands to try. Builds the repository unless SKIP_BUILD is
# 1.
#   PORTS        ports on 127.0.0.1, the first for the seed; default "10001 10002 10003 10004 10005"
#   WORK_DIR     folder for node_PORT.log and the pid files; default: this folder
#   START_DELAY  seconds between two starts; default 1
#   SKIP_BUILD   1 if the repository is already built
# Further arguments, such as --phi_threshold 4, are passed to every node.
set -uo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
caucus="$root/packages/cli/bin/caucus.js"
work_dir=${WORK_DIR:-$here}
read -r -a ports <<<"${PORTS:-10001 10002 10003 10004 10005}"
options=()
pids=()

fail() {
  echo "run-servers.sh: $*" >&2
  exit 1
}

# add_default NAME VALUE [ARGUMENT…]: sets an option for every node, unless the arguments set it.
add_default() {
  local name=$1 value=$2 argument
  shift 2
  for argument in "$@"; do
    [[ ${argument//-/_} != __"$name"* ]] || return 0
  done
  options+=("--$name" "$value")
}

# Whether the process is one of our nodes: the system may have reused the pid for another program.
is_node() {
  [[ $(ps -p "$1" -o args= 2>/dev/null) == *"caucus.js node"* ]]
}

# stop_processes PID…: sends SIGTERM to all of them, waits up to 10 s, then kills the rest.
stop_processes() {
  local pid
  for pid in "$@"; do
    if is_node "$pid"; then kill -TERM "$pid" 2>/dev/null; fi
  done
  for pid in "$@"; do
    for _ in {1..100}; do
      is_node "$pid" || continue 2
      sleep 0.1
    done
    kill -KILL "$pid" 2>/dev/null
  done
}

# Stops everything that this run has started, however the run ends.
clean_up() {
  local status=$? index file
  trap - EXIT
  stop_processes ${pids[@]+"${pids[@]}"}
  # Another run may have taken over the ports by now, so remove only pid files of this run.
  for index in ${pids[@]+"${!pids[@]}"}; do
    file="$work_dir/node_${ports[index]}.pid"
    [[ ! -f $file || $(<"$file") != "${pids[index]}" ]] || rm -f "$file"
  done
  exit "$status"
}

# Stops the nodes that the pid files of an earlier run name, and no other process.
stop_existing() {
  local port old existing=()
  for port in "${ports[@]}"; do
    [[ -f $work_dir/node_$port.pid ]] || continue
    old=$(<"$work_dir/node_$port.pid")
    if [[ $old =~ ^[0-9]+$ ]] && is_node "$old"; then
      echo "Stopping the node of an earlier run: process $old"
      existing+=("$old")
    fi
    rm -f "$work_dir/node_$port.pid"
  done
  stop_processes ${existing[@]+"${existing[@]}"}
}

# Forget dead nodes quickly, which suits a demonstration.
add_default dead_node_grace_ms 10000 "$@"
add_default marked_for_deletion_grace_ms 60000 "$@"

((${#ports[@]} == 5)) || fail "PORTS must have 5 ports, not ${#ports[@]}"
for port in "${ports[@]}"; do
  [[ $port =~ ^[1-9][0-9]{0,4}$ ]] && ((port <= 65535)) ||
    fail "PORTS must have ports from 1 to 65535, not \"$port\""
done

stop_existing

echo "Building project in release mode..."
if [[ ${SKIP_BUILD:-0} != 1 ]]; then
  (cd "$root" && npm run --silent build) || fail "the build has failed"
fi
[[ -f $root/dist/.built ]] || fail "not built yet; run npm run build first"

trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM HUP

echo "Starting chitchat nodes..."
seed="127.0.0.1:${ports[0]}"
for port in "${ports[@]}"; do
  ((${#pids[@]} == 0)) || sleep "${START_DELAY:-1}"
  address="127.0.0.1:$port"
  echo "Starting node on $address"
  arguments=(--listen_addr "$address" --node_id "node_$port" "${options[@]}")
  [[ $address == "$seed" ]] || arguments+=(--seed "$seed")
  node "$caucus" node "${arguments[@]}" "$@" >"$work_dir/node_$port.log" 2>&1 </dev/null &
  pids+=("$!")
  echo "$!" >"$work_dir/node_$port.pid"
done

for index in "${!ports[@]}"; do
  log="$work_dir/node_${ports[index]}.log"
  for _ in {1..200}; do
    # Look in the node's own log: if the port is taken, another program may answer there.
    grep -q "listening on" "$log" && continue 2
    is_node "${pids[index]}" || fail "node $((index + 1)) has ended: $(tail -n 1 "$log")"
    sleep 0.1
  done
  fail "node $((index + 1)) did not listen within 20 s; see $log"
done

echo "All nodes started!"
echo "Node endpoints:"
for index in "${!ports[@]}"; do
  echo "  Node $((index + 1)): http://127.0.0.1:${ports[index]}"
done
echo
echo "Test the cluster:"
echo "  curl http://127.0.0.1:${ports[0]}/ | jq"
echo "  curl \"http://127.0.0.1:${ports[0]}/set_kv?key=test&value=hello\""
echo "  curl http://127.0.0.1:${ports[1]}/ | jq '.cluster_state'"
echo
echo "Press Enter to stop all nodes..."
read -r
echo "Stopping all nodes..."
