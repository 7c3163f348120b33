# The bucket for tiered storage. Old records exist only here, so the guard in nodes.tf protects it like a data disk.
resource "google_storage_bucket" "tiered" {
  count = var.tiered_storage ? 1 : 0

  name                        = "${google_service_account.nodes.project}-${var.name}-tiered"
  location                    = var.subnetwork.region
  labels                      = local.labels
  uniform_bucket_level_access = true
  public_access_prevention    = "enforced"
  force_destroy               = !var.protect

  # A broker that crashes during an upload leaves parts that are billed, but that no listing shows.
  # No rule may delete objects: the brokers apply retention.
  lifecycle_rule {
    condition {
      age = 1
    }
    action {
      type = "AbortIncompleteMultipartUpload"
    }
  }

  # Objects that were deleted by mistake can be restored for seven days, which is the shortest period that Google allows.
  soft_delete_policy {
    retention_duration_seconds = 7 * 24 * 3600
  }

  # See bucket_access.tf.
  timeouts {
    create = "10m"
  }

  # Soft-deleted objects are billed, so an existing bucket keeps its policy. The region is unknown while the subnetwork is
  # being replaced, which would replace the bucket too.
  lifecycle {
    ignore_changes = [soft_delete_policy, location, timeouts]
  }
}

# The role covers objects and multipart uploads. It can change neither the bucket nor who has access to it.
resource "google_storage_bucket_iam_member" "tiered" {
  count = var.tiered_storage ? 1 : 0

  bucket = google_storage_bucket.tiered[0].name
  role   = "roles/storage.objectUser"
  member = google_service_account.nodes.member
}
