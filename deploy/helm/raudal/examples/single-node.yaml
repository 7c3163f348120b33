# One small node for development. Every restart is an outage.
replicas: 1
controllers:
  replicas: 1
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}
storage:
  size: 2Gi
rack:
  nodeLabel: ""
safeShutdownSeconds: 0
minReadySeconds: 0
