# Tiered storage in S3. Create the Secret first:
#   kubectl create secret generic kafka-bucket --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
tieredStorage:
  url: s3://my-bucket/kafka
  credentialsSecret: kafka-bucket
config:
  raudal.remote.region: eu-west-1
topics:
  - name: archive
    partitions: 6
    configs: {remote.storage.enable: true, retention.ms: 365d, local.retention.ms: 1d}
