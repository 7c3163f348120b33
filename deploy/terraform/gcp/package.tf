locals {
  is_local = !startswith(var.package, "gs://")
  # `terraform destroy` has to work without the file.
  sha256 = local.is_local ? try(filesha256(var.package), "missing") : var.package_sha256
  bucket = local.is_local ? google_storage_bucket.package[0].name : split("/", var.package)[2]

  package = {
    path   = local.is_local ? "${local.bucket}/${google_storage_bucket_object.package[0].name}" : trimprefix(var.package, "gs://")
    sha256 = local.sha256
  }
}

resource "google_storage_bucket" "package" {
  count = local.is_local ? 1 : 0

  # Names of buckets are unique in the world.
  name                        = "${google_service_account.nodes.project}-${var.name}"
  location                    = var.subnetwork.region
  labels                      = local.labels
  uniform_bucket_level_access = true
  public_access_prevention    = "enforced"
  force_destroy               = true
}

resource "google_storage_bucket_object" "package" {
  count = local.is_local ? 1 : 0

  bucket = google_storage_bucket.package[0].name
  name   = "raudal-${substr(local.sha256, 0, 12)}.deb"
  source = var.package

  lifecycle {
    precondition {
      condition     = can(filesha256(var.package))
      error_message = "The package ${var.package} is not a readable file."
    }
  }
}

resource "google_storage_bucket_iam_member" "package" {
  bucket = local.bucket
  role   = "roles/storage.objectViewer"
  member = google_service_account.nodes.member
}
