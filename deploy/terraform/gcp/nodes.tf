resource "google_compute_disk" "data" {
  for_each = var.nodes

  name   = "${var.name}-${each.key}-data"
  zone   = each.value.zone
  type   = var.disk_type
  size   = coalesce(each.value.disk_gb, var.disk_gb)
  labels = local.labels
}

# prevent_destroy takes no variable, so it stands here: a disk or bucket that is to be deleted or replaced takes its
# guard along, and that is refused.
resource "terraform_data" "guard" {
  for_each = var.protect ? merge(
    { for id, disk in google_compute_disk.data : id => disk.id },
    { for bucket in google_storage_bucket.tiered : "bucket" => bucket.id },
  ) : {}

  triggers_replace = each.value

  lifecycle {
    prevent_destroy = true
  }
}

# The id with which controllers are formatted where there are users from the start.
resource "terraform_data" "cluster_id" {
  input = uuid()

  lifecycle {
    ignore_changes = [input]
  }
}

resource "google_compute_instance" "node" {
  for_each = var.nodes

  name                = "${var.name}-${each.key}"
  zone                = each.value.zone
  machine_type        = coalesce(each.value.machine_type, var.machine_type)
  labels              = local.labels
  deletion_protection = var.protect

  boot_disk {
    initialize_params {
      image = var.image
    }
  }

  attached_disk {
    source      = google_compute_disk.data[each.key].self_link
    device_name = "data"
  }

  network_interface {
    subnetwork = var.subnetwork.self_link
    network_ip = google_compute_address.inside[each.key].address

    dynamic "access_config" {
      for_each = local.is_outside ? [google_compute_address.outside[each.key].address] : []
      content {
        nat_ip = access_config.value
      }
    }
  }

  service_account {
    email  = google_service_account.nodes.email
    scopes = ["cloud-platform"]
  }

  shielded_instance_config {
    enable_secure_boot = true
  }

  # All of it changes in place. metadata_startup_script would make a new machine of each change.
  metadata = {
    enable-oslogin        = "TRUE"
    startup-script        = local.boot_script
    raudal-properties     = local.properties[each.key]
    raudal-package        = local.package.path
    raudal-package-sha256 = local.package.sha256
    raudal-secret         = var.logins ? google_secret_manager_secret.node[each.key].name : "none"
    raudal-cluster-id     = terraform_data.cluster_id.output
    raudal-state-bucket   = google_storage_bucket.state.name
  }

  lifecycle {
    # Another image would replace all machines at once.
    ignore_changes = [boot_disk[0].initialize_params[0].image]
    # A new disk has the self_link of the one that it replaces, so the provider would see no change and not attach it.
    replace_triggered_by = [google_compute_disk.data[each.key].disk_id]
  }

  # What the boot script asks for.
  depends_on = [
    google_compute_firewall.nodes,
    google_dns_record_set.node,
    google_secret_manager_secret_iam_member.node,
    google_storage_bucket_iam_member.package,
    google_storage_bucket_iam_member.state,
    google_storage_bucket_iam_member.tiered,
  ]
}
