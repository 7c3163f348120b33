# A regional GKE cluster: one broker in each zone, SSDs, internal load balancers, and a bucket through Workload Identity.
# The Google service account needs roles/storage.objectUser on the bucket, and must grant roles/iam.workloadIdentityUser
# to my-project.svc.id.goog[NAMESPACE/RELEASE]. This file has not been run on GKE.
image:
  repository: europe-docker.pkg.dev/my-project/images/raudal
resources:
  requests: {cpu: 2, memory: 8Gi}
  limits: {memory: 8Gi}
storage:
  size: 500Gi
  className: premium-rwo
spread:
  zones: required
external:
  enabled: true
  annotations:
    networking.gke.io/load-balancer-type: Internal
tieredStorage:
  url: gs://my-bucket/kafka
serviceAccount:
  annotations:
    iam.gke.io/gcp-service-account: kafka@my-project.iam.gserviceaccount.com
