# Six brokers (IDs 0 to 5), and three controllers in their own pods (IDs 1000 to 1002).
replicas: 6
controllers:
  dedicated: true
