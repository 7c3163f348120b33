# TLS, SASL/SCRAM users and ACLs. Create the Secrets first:
#   kubectl create secret generic kafka-tls --from-file=tls.crt --from-file=tls.key --from-file=ca.crt
#   for name in nodes admin billing; do
#     kubectl create secret generic kafka-$name --from-literal=password="$(openssl rand -hex 24)"
#   done
tls:
  enabled: true
  secretName: kafka-tls
auth:
  enabled: true
  nodeSecret: kafka-nodes
  users:
    - {name: admin, secretName: kafka-admin}
    - {name: billing, secretName: kafka-billing}
  superUsers: [admin]

topics:
  - name: orders
    partitions: 6
    configs: {retention.ms: 7d}
acls:
  - {principal: "User:billing", kind: topic, name: orders, operations: [read, write]}
  - {principal: "User:billing", kind: group, name: billing, operations: [read]}
