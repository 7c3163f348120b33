# One load balancer for each broker, with DNS names from ExternalDNS. Clients bootstrap from
# kafka-bootstrap.example.com:9095. Combine this file with tls-scram.yaml, or every client has full access.
external:
  enabled: true
  type: LoadBalancer
  host: kafka-{id}.example.com
  annotations:
    external-dns.alpha.kubernetes.io/hostname: kafka-{id}.example.com
  loadBalancerSourceRanges: [203.0.113.0/24]
