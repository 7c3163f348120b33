# Our own file for three nodes, with the commands of docs/container.md.
name: raudal-cluster
include: [../../deploy/compose/cluster.yml]

x-expect:
  outside: localhost:19092
  inside: broker-3:9092
  cluster: three-brokers
  recreate: true
  manual: Kill a broker
