#!/usr/bin/env bash
# Runs the API server, the controller manager and the scheduler on loopback, until one of them ends.
# The arguments are for the API server, and must include --etcd-servers.
#   WORK_DIR   folder for the kubeconfig, keys and logs. The controller manager is stopped for as
#              long as it has a file named stop-controllers
#   API_PORT   port of the API server
set -euo pipefail
cd "$WORK_DIR"
umask 077
trap 'kill -KILL $(jobs -p) 2>/dev/null || true; wait 2>/dev/null' EXIT
trap 'exit 0' INT TERM

if [[ ! -f token ]]; then
  openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=apiserver \
    -addext subjectAltName=IP:127.0.0.1 -keyout api.key -out api.crt 2>/dev/null
  openssl rand -hex 16 >token
fi
echo "$(<token),admin,admin,system:masters" >tokens.csv
cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: caucus
clusters: [{name: caucus, cluster: {server: "https://127.0.0.1:$API_PORT", certificate-authority: api.crt}}]
users: [{name: admin, user: {token: "$(<token)"}}]
contexts: [{name: caucus, context: {cluster: caucus, user: admin}}]
END

# Without these addresses, and --secure-port=0 below, the three would listen on every interface.
kube-apiserver "$@" --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port="$API_PORT" \
  --endpoint-reconciler-type=none --tls-cert-file=api.crt --tls-private-key-file=api.key \
  --token-auth-file=tokens.csv --authorization-mode=RBAC --service-cluster-ip-range=10.0.0.0/24 \
  --service-account-issuer="https://127.0.0.1:$API_PORT" --service-account-key-file=api.key \
  --service-account-signing-key-file=api.key >>apiserver.log 2>&1 &
server=$!
until kubectl --kubeconfig kubeconfig --cache-dir cache get --raw /readyz >/dev/null 2>&1; do
  kill -0 $server 2>/dev/null || { tail -n 5 apiserver.log >&2 && exit 1; }
  sleep 0.5
done

shared=(--kubeconfig=kubeconfig --secure-port=0 --kube-api-qps=2000 --kube-api-burst=4000)
kube-scheduler "${shared[@]}" >>scheduler.log 2>&1 &
scheduler=$! manager=""
while kill -0 $server 2>/dev/null && kill -0 $scheduler 2>/dev/null && kill -0 ${manager:-$$} 2>/dev/null; do
  if [[ -e stop-controllers && -n $manager ]]; then
    kill -KILL $manager && wait $manager 2>/dev/null || true
    manager=""
    echo "The controller manager is stopped."
  elif [[ ! -e stop-controllers && -z $manager ]]; then
    kube-controller-manager "${shared[@]}" --root-ca-file=api.crt --service-account-private-key-file=api.key \
      --flex-volume-plugin-dir=flex >>controller-manager.log 2>&1 &
    manager=$!
    echo "The controller manager is started."
  fi
  sleep 0.5
done
echo "a part of the control plane has ended; its log is in $WORK_DIR" >&2
exit 1
