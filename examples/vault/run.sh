#!/usr/bin/env bash
# Runs two servers of Vault on three nodes and an agent of Caucus, and breaks them in turn. See README.md.
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
for program in vault curl; do
  command -v "$program" >/dev/null || { echo "$program is not installed; see $here/README.md" >&2 && exit 2; }
done
source "$here/../three-nodes.sh"

agent=127.0.0.1:$((PORT_BASE + 6))
node "$caucus" node --node-name edge --listen "$agent" --seed "$(addresses "$PORT_BASE")" >"$WORK_DIR/agent.log" 2>&1 &
wait_for "the agent" curl -fs "http://$agent/api/registry/nodes/edge"

url_of() { echo "http://127.0.0.1:$((PORT_BASE + 6 + 2 * $1))"; }
# on NUMBER ARGUMENTS…: runs the command of Vault against one of its two servers.
on() { VAULT_ADDR=$(url_of "$1") vault "${@:2}"; }
field() { sed -n "s/.*\"$1\":\[\{0,1\}\"\{0,1\}\([^\",]*\).*/\1/p"; }
active_since() { curl -fs "$(url_of 1)/v1/sys/leader" | field active_time; }

for number in 1 2; do
  url=$(url_of "$number")
  cat >"$WORK_DIR/vault-$number.hcl" <<END
storage "consul" { address = "$agent" }
listener "tcp" { address = "${url#http://}" tls_disable = true }
api_addr = "$url"
disable_mlock = true
END
  vault server -config "$WORK_DIR/vault-$number.hcl" >"$WORK_DIR/vault-$number.log" 2>&1 &
  vault_pids[number]=$!
  wait_for "Vault $number" curl -fs "$url/v1/sys/seal-status"
  ((number > 1)) || secrets=$(curl -fs -X PUT -d '{"secret_shares":1,"secret_threshold":1}' "$url/v1/sys/init")
  on "$number" operator unseal "$(field keys <<<"$secrets")" >/dev/null
  wait_for "an active Vault" curl -fs "$(url_of 1)/v1/sys/health"
done
VAULT_TOKEN=$(field root_token <<<"$secrets")
export VAULT_TOKEN
on 1 secrets enable kv >/dev/null
since=$(active_since)
echo "Vault 1 is active, and Vault 2 stands by."

expect_active() {
  wait_for "a write to Vault" on 1 kv put kv/colour is=blue
  [[ $(active_since) == "$since" ]] || { echo "Vault 1 has stepped down after $1" >&2 && exit 1; }
  echo "Vault 1 is still active after $1."
}
# restart_node ID SIGNAL
restart_node() {
  kill "-$2" "${node_pids[$1]}"
  wait "${node_pids[$1]}" 2>/dev/null || true
  start_node "$1" >/dev/null
  wait_for "Caucus node $1" curl -fs "http://127.0.0.1:$((PORT_BASE + $1 - 1))/readyz"
}
leader=$(curl -fs "http://$agent/v1/status/leader" | tr -d '"')
restart_node $((${leader##*:} - PORT_BASE + 1)) KILL
expect_active "kill -9 of the leader of Caucus"
for id in 1 2 3; do restart_node "$id" TERM; done
expect_active "a restart of all three members"

echo "Killing Vault 1. As with Consul, its session ends after 30 s, and a lock delay of 15 s follows."
kill -KILL "${vault_pids[1]}"
wait "${vault_pids[1]}" 2>/dev/null || true
wait_for "Vault 2 to take over" curl -fs "$(url_of 2)/v1/sys/health"
cat <<END
Vault 2 has taken over. In another terminal:

  VAULT_ADDR=$(url_of 2) VAULT_TOKEN=$VAULT_TOKEN vault kv get -field=is kv/colour
  curl -s http://$agent/v1/session/list
  npx caucus kv get vault/core/lock --endpoint 127.0.0.1:$PORT_BASE
END
wait
