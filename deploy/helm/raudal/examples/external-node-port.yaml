# Clients bootstrap from port 30090 of any Kubernetes node. Broker N advertises its node's address with port 30091 + N.
# Combine this file with tls-scram.yaml, or every client has full access.
external:
  enabled: true
  type: NodePort
  firstNodePort: 30090
