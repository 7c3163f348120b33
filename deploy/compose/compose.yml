# One node: docker compose -f deploy/compose/compose.yml up -d
# Programs on this machine connect to localhost:9092, other containers to kafka:29092.
name: raudal

services:
  kafka:
    image: raudal
    # Without this, Compose would first try to pull an image of that name from Docker Hub.
    pull_policy: never
    build:
      context: ../..
      dockerfile: deploy/container/Containerfile
    hostname: kafka
    ports:
      # For this machine alone: nothing asks clients who they are.
      - "127.0.0.1:9092:9092"
    volumes:
      - data:/var/lib/raudal

volumes:
  data:
