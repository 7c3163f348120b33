# etcd, the API server, the controller manager and the scheduler. Part of init.
# shellcheck shell=bash disable=SC2154

start_api_server() {
  local token key=$state/service-accounts.key
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$state/tokens.csv"
  openssl ecparam -name prime256v1 -genkey -noout -out "$key"
  install -m 600 /dev/stdin "$KUBECONFIG" <<END
apiVersion: v1
kind: Config
current-context: lab
contexts:
  - {name: lab, context: {cluster: lab, user: admin}}
clusters:
  - {name: lab, cluster: {server: "https://$node_ip:6443", certificate-authority: $state/apiserver.crt}}
users:
  - {name: admin, user: {token: "$token"}}
END
  daemon etcd etcd --data-dir "$state/etcd"
  daemon kube-apiserver kube-apiserver --etcd-servers http://127.0.0.1:2379 \
    --bind-address "$node_ip" --advertise-address "$node_ip" --cert-dir "$state" \
    --authorization-mode RBAC --token-auth-file "$state/tokens.csv" \
    --service-account-issuer lab --service-account-key-file "$key" --service-account-signing-key-file "$key" \
    --service-cluster-ip-range "$service_network" --kubelet-preferred-address-types InternalIP
}

start_controllers() {
  local options=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  await kubectl get --raw /readyz
  # A busy machine must not make the only node look dead.
  daemon kube-controller-manager kube-controller-manager "${options[@]}" --node-monitor-grace-period 10m \
    --service-account-private-key-file "$state/service-accounts.key" --root-ca-file "$state/apiserver.crt" \
    --flex-volume-plugin-dir "$state/volume-plugins" --pvclaimbinder-sync-period 2s
  daemon kube-scheduler kube-scheduler "${options[@]}"
  # For api.py. Pods cannot reach the node's loopback interface.
  daemon api-proxy kubectl proxy --port 8001
}
