# What every test changes in the chart's values: many pods share two processors, and the tests should not wait.
image: {repository: lab/raudal, tag: "1", pullPolicy: Never}
resources: {requests: {cpu: 10m, memory: 64Mi}}
controllers: {resources: {requests: {cpu: 10m, memory: 64Mi}}}
minReadySeconds: 2
hooks: {timeoutSeconds: 300}
config:
  raudal.balance.interval.ms: 2000
  raudal.quorum.auto.replace.delay.ms: 10000
