resource "google_compute_address" "inside" {
  for_each = var.nodes

  name         = "${var.name}-${each.key}"
  region       = var.subnetwork.region
  subnetwork   = var.subnetwork.self_link
  address_type = "INTERNAL"
}

resource "google_compute_address" "outside" {
  for_each = local.is_outside ? var.nodes : {}

  name   = "${var.name}-${each.key}-outside"
  region = var.subnetwork.region
}

resource "google_dns_managed_zone" "nodes" {
  name       = var.name
  dns_name   = "${local.domain}."
  visibility = "private"

  private_visibility_config {
    networks {
      network_url = var.subnetwork.network
    }
  }
}

resource "google_dns_record_set" "node" {
  for_each = var.nodes

  managed_zone = google_dns_managed_zone.nodes.name
  name         = "${local.hosts[each.key]}."
  type         = "A"
  ttl          = 300
  rrdatas      = [google_compute_address.inside[each.key].address]
}

resource "google_compute_firewall" "nodes" {
  name                    = "${var.name}-nodes"
  network                 = var.subnetwork.network
  source_service_accounts = [google_service_account.nodes.email]
  target_service_accounts = [google_service_account.nodes.email]

  allow {
    protocol = "tcp"
    ports    = [local.ports.clients, local.ports.controllers, local.ports.brokers]
  }
}

resource "google_compute_firewall" "clients" {
  count = length(var.client_ranges) > 0 ? 1 : 0

  name                    = "${var.name}-clients"
  network                 = var.subnetwork.network
  source_ranges           = var.client_ranges
  target_service_accounts = [google_service_account.nodes.email]

  allow {
    protocol = "tcp"
    ports    = [local.ports.clients]
  }
}

resource "google_compute_firewall" "outside" {
  count = local.is_outside ? 1 : 0

  name                    = "${var.name}-outside"
  network                 = var.subnetwork.network
  source_ranges           = var.outside_ranges
  target_service_accounts = [google_service_account.nodes.email]

  allow {
    protocol = "tcp"
    ports    = [local.ports.outside]
  }
}

resource "google_compute_firewall" "monitoring" {
  count = local.is_monitored ? 1 : 0

  name                    = "${var.name}-monitoring"
  network                 = var.subnetwork.network
  source_ranges           = var.monitoring_ranges
  target_service_accounts = [google_service_account.nodes.email]

  allow {
    protocol = "tcp"
    ports    = [local.ports.http]
  }
}

# Google's Identity-Aware Proxy, through which gcloud logs in.
resource "google_compute_firewall" "iap" {
  name                    = "${var.name}-iap"
  network                 = var.subnetwork.network
  source_ranges           = ["35.235.240.0/20"]
  target_service_accounts = [google_service_account.nodes.email]

  allow {
    protocol = "tcp"
    ports    = [22]
  }
}
