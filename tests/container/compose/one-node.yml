# Our own file for one node.
include: [../../deploy/compose/compose.yml]

x-expect:
  outside: localhost:9092
  inside: kafka:29092
  recreate: true
  data: /var/lib/raudal
