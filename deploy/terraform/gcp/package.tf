locals {
  is_local = !strcontains(var.package, "://")
  # `terraform destroy` has to work without the file.
  sha256 = local.is_local ? try(filesha256(var.package), "missing") : var.package_sha256
  bucket = startswith(var.package, "gs://") ? split("/", var.package)[2] : google_storage_bucket.package[0].name

  package = {
    # BUCKET/OBJECT, or an https:// URL.
    path   = local.is_local ? "${local.bucket}/${google_storage_bucket_object.package[0].name}" : trimprefix(var.package, "gs://")
    sha256 = local.sha256
  }
}

# Whether the first package was a local file.
resource "terraform_data" "was_local" {
  input = local.is_local

  lifecycle {
    ignore_changes = [input]
  }
}

# The bucket stays when the package moves elsewhere. It is left out only if the user's own bucket may have its name.
resource "google_storage_bucket" "package" {
  count = can(regex("^gs://[^/]+-${var.name}/", var.package)) && !terraform_data.was_local.input ? 0 : 1

  # Names of buckets are unique in the world.
  name                        = "${google_service_account.nodes.project}-${var.name}"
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
