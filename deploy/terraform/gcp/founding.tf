# After the first start, the nodes write the object `founded` into this bucket. A node that finds it sets
# raudal.auto.create.cluster.enable=false, so empty disks never become a new cluster. The object outlives all machines and
# disks, and is not managed by Terraform, which cannot know when the quorum has formed.
resource "google_storage_bucket" "state" {
  name                        = "${google_service_account.nodes.project}-${var.name}-state"
  location                    = var.subnetwork.region
  labels                      = local.labels
  uniform_bucket_level_access = true
  public_access_prevention    = "enforced"
  force_destroy               = true

  # See bucket_access.tf.
  timeouts {
    create = "10m"
  }

  lifecycle {
    ignore_changes = [location, timeouts]
  }
}

resource "google_storage_bucket_iam_member" "state" {
  bucket = google_storage_bucket.state.name
  role   = "roles/storage.objectUser"
  member = google_service_account.nodes.member
}
