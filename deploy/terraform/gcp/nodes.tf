locals {
  # changes.tf recognizes a new disk by this.
  disk_description = "Planned at ${plantimestamp()}"
}

resource "google_compute_disk" "data" {
  for_each = var.nodes

  name        = "${var.name}-${each.key}-data"
  zone        = each.value.zone
  type        = local.disk_types[each.key]
  size        = local.disk_sizes[each.key]
  description = local.disk_description
  labels      = local.labels

  lifecycle {
    # Each of these would replace the disk. Only `-replace` does that, and the new disk then has the configured values.
    ignore_changes = [name, project, zone, type, description]

    postcondition {
      condition     = self.name == "${var.name}-${each.key}-data"
      error_message = "Another name would delete the disk ${self.name}. Restore the former value, and create a second cluster instead."
    }
    postcondition {
      condition     = basename(self.zone) == each.value.zone
      error_message = "Node ${each.key} is in ${basename(self.zone)}, and another zone would delete its data. Restore the zone, or replace one disk at a time as in \"Another disk type, size or zone\" in docs/google-cloud.md."
    }
  }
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
  machine_type        = local.machine_types[each.key]
  labels              = local.labels
  deletion_protection = var.protect

  boot_disk {
    initialize_params {
      image = local.images[each.key]
      type  = contains(keys(local.persistent_disk_types), local.series[each.key]) ? null : "hyperdisk-balanced"
    }
  }

  attached_disk {
    source      = google_compute_disk.data[each.key].self_link
    device_name = "data"
  }

  network_interface {
    subnetwork = google_compute_address.inside[each.key].subnetwork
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
    raudal-ops-agent      = var.cloud_monitoring ? local.ops_agent_config : "none"
    raudal-watch-notices  = var.host_maintenance && contains(each.value.roles, "broker")
  }

  lifecycle {
    # These would replace or stop all machines at once. changes.tf warns of another machine type.
    ignore_changes = [boot_disk[0].initialize_params, machine_type]
    # A new disk has the self_link of the one that it replaces, so the provider would see no change and not attach it.
    replace_triggered_by = [google_compute_disk.data[each.key].disk_id]

    # Google would reject these only after the former machine has been deleted.
    precondition {
      condition     = !can(regex("-metal$|^[ahx][0-9]|^g[2-9]|^ct[0-9]", local.machine_types[each.key]))
      error_message = "${local.machine_types[each.key]} cannot be live-migrated. Choose a VM without accelerators, such as n4-standard-4."
    }
    precondition {
      condition     = contains(local.accepted_disk_types[each.key], basename(google_compute_disk.data[each.key].type))
      error_message = "${local.machine_types[each.key]} does not accept node ${each.key}'s disk of type ${basename(google_compute_disk.data[each.key].type)}. Set disk_type to one of ${join(", ", local.accepted_disk_types[each.key])}. For an existing disk, follow \"Another disk type, size or zone\" in docs/google-cloud.md."
    }
    precondition {
      condition     = coalesce(local.image_architectures[each.key], local.architectures[each.key]) == local.architectures[each.key]
      error_message = "${local.machine_types[each.key]} needs an image for ${local.architectures[each.key]}, which ${local.images[each.key]} is not. Remove image to get the default."
    }
    precondition {
      condition     = coalesce(local.package_architecture, local.architectures[each.key]) == local.architectures[each.key]
      error_message = "${local.machine_types[each.key]} needs a package for ${local.architectures[each.key]}. Build one with --arch ${local.architectures[each.key]}."
    }
    # An existing machine has fetched its package somehow, so changes.tf only warns.
    precondition {
      condition     = local.reaches_google || contains(local.existing_ids, each.key)
      error_message = local.unreachable_message
    }
    precondition {
      condition     = local.reaches_internet || !var.cloud_monitoring
      error_message = "cloud_monitoring installs Google's Ops Agent, which needs Debian's package mirrors. Add Cloud NAT to the network, and set has_nat = true."
    }
    precondition {
      condition     = local.reaches_internet || !startswith(var.package, "https://") || startswith(var.package, "https://storage.googleapis.com/")
      error_message = "Machines without public addresses cannot download a package from the internet. Use a local file or gs://, or set has_nat = true if the network has Cloud NAT."
    }
  }

  # What the boot script asks for.
  depends_on = [
    google_compute_firewall.nodes,
    google_dns_record_set.node,
    google_project_iam_member.ops_agent,
    google_secret_manager_secret_iam_member.node,
    google_storage_bucket_iam_binding.readers,
    google_storage_bucket_iam_member.package,
    google_storage_bucket_iam_member.state,
    google_storage_bucket_iam_member.tiered,
    terraform_data.deletions,
  ]
}
