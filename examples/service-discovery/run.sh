#!/usr/bin/env bash
# Runs HAProxy in front of two web servers that it finds through Caucus, until Ctrl+C. See README.md.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
PATH=$PATH:/usr/sbin
for program in haproxy curl; do
  command -v "$program" >/dev/null || { echo "$program is not installed; see $here/README.md" >&2 && exit 2; }
done
source "$here/../three-nodes.sh"

agent=127.0.0.1:$((PORT_BASE + 6))
export DNS_PORT=$((PORT_BASE + 7)) FRONT_PORT=$((PORT_BASE + 8))
node "$caucus" node --node-name edge --listen "$agent" --dns-addr "127.0.0.1:$DNS_PORT" \
  --seed "$(addresses "$PORT_BASE")" >"$WORK_DIR/agent.log" 2>&1 &

for place in 1 2; do
  port=$((PORT_BASE + 8 + place))
  node "$here/web.mjs" "web-$place" "$port" >"$WORK_DIR/web-$place.log" 2>&1 &
  wait_for "the registration of web-$place" curl -fs -X PUT "http://$agent/api/services/web/instances/web-$place" \
    -H 'Content-Type: application/json' \
    -d "{\"port\":$port,\"checks\":[{\"http\":\"http://127.0.0.1:$port/health\",\"interval_ms\":1000}]}"
done

haproxy -db -f "$here/haproxy.cfg" >"$WORK_DIR/haproxy.log" 2>&1 &
wait_for HAProxy curl -fs "http://127.0.0.1:$FRONT_PORT/"
cat <<END
HAProxy finds its servers through Caucus. In another terminal:

  for i in 1 2 3 4; do curl -s http://127.0.0.1:$FRONT_PORT/; done
  curl -X POST http://127.0.0.1:$((PORT_BASE + 9))/fail
  curl -X POST http://127.0.0.1:$((PORT_BASE + 9))/recover
  npx caucus service show web --endpoint $agent
END
wait
