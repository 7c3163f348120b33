# The volume has what Kafka itself wrote when the file still named its image.
services:
  before:
    image: apache/kafka
    command: sh -c "mkdir -p /var/lib/kafka/data/__cluster_metadata-0 && echo version=1 > /var/lib/kafka/data/meta.properties"
    volumes: ["data:/var/lib/kafka/data"]
  kafka:
    image: apache/kafka
    depends_on:
      before: {condition: service_completed_successfully}
    ports: ["9092:9092"]
    environment:
      KAFKA_LOG_DIRS: /var/lib/kafka/data
    volumes: ["data:/var/lib/kafka/data"]
volumes:
  data:

x-expect:
  outside: localhost:9092
  data: /var/lib/kafka/data/raudal
  says: contains Apache Kafka data
