# Three nodes, to break one: docker compose -f deploy/compose/cluster.yml up -d
# Programs on this machine connect to localhost:19092, 29092 and 39092, other containers to broker-1:9092 and so on.
# docs/container.md has a drill.
name: raudal-cluster

x-broker: &broker
  image: raudal
  # The image is built by broker-1 alone, because concurrent builds of one tag collide.
  pull_policy: never

x-environment: &environment
  CLUSTER_ID: three-brokers
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:9093,2@broker-2:9093,3@broker-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: CONTAINERS
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,CONTAINERS:PLAINTEXT,HOST:PLAINTEXT
  # What is acknowledged is on two brokers at least.
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  # The three share one machine, so they lose power together. They then recover without an operator.
  KAFKA_RAUDAL_AUTO_RECOVERY_ENABLE: "true"
  # For kcli in these containers.
  KCLI_BOOTSTRAP_SERVER: broker-1:9092,broker-2:9092,broker-3:9092

services:
  broker-1:
    <<: *broker
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
    ports: ["127.0.0.1:19092:19092"]
    volumes: ["broker-1:/var/lib/raudal"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: CONTAINERS://:9092,HOST://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: CONTAINERS://broker-1:9092,HOST://localhost:19092
  broker-2:
    <<: *broker
    ports: ["127.0.0.1:29092:29092"]
    volumes: ["broker-2:/var/lib/raudal"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_LISTENERS: CONTAINERS://:9092,HOST://:29092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: CONTAINERS://broker-2:9092,HOST://localhost:29092
  broker-3:
    <<: *broker
    ports: ["127.0.0.1:39092:39092"]
    volumes: ["broker-3:/var/lib/raudal"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_LISTENERS: CONTAINERS://:9092,HOST://:39092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: CONTAINERS://broker-3:9092,HOST://localhost:39092

volumes:
  broker-1:
  broker-2:
  broker-3:
