# TLS with a certificate that cert-manager issues and renews. The issuer must sign cluster-internal names and provide
# ca.crt, as CA and Vault issuers do. An ACME issuer does neither.
tls:
  enabled: true
  certManager:
    issuerRef: {kind: ClusterIssuer, name: private-ca}
