# Docker creates the missing source of a bind mount, and makes root its owner.
services:
  kafka:
    image: apache/kafka
    volumes: ["/run/missing:/var/lib/kafka/data"]

x-expect:
  refused: kafka
  says: sudo chown -R 1000 FOLDER
