locals {
  domain     = "${var.name}.internal"
  hosts      = { for id in keys(var.nodes) : id => "${var.name}-${id}.${local.domain}" }
  is_outside = length(var.outside_ranges) > 0
  labels     = merge({ cluster = var.name }, var.labels)
  remote_url = one([for bucket in google_storage_bucket.tiered : "gs://${bucket.name}"])

  reaches_internet    = local.is_outside || var.has_nat
  reaches_google      = local.reaches_internet || var.subnetwork.private_ip_google_access
  unreachable_message = "The machines have no public address, and their subnetwork has no Private Google Access, so they cannot fetch their package. Run `gcloud compute networks subnets update ${basename(var.subnetwork.self_link)} --region ${var.subnetwork.region} --enable-private-ip-google-access`, or set has_nat = true if the network has Cloud NAT."

  # Keys of a map are sorted as text, which puts 10 before 9.
  ids     = [for id in sort([for id in keys(var.nodes) : format("%09d", id)]) : tostring(tonumber(id))]
  brokers = [for id in local.ids : id if contains(var.nodes[id].roles, "broker")]
  voters  = [for id in local.ids : id if contains(var.nodes[id].roles, "controller")]

  replicas = min(3, length(local.brokers))

  # Clients in the network, controllers, brokers, clients on the internet, and the console with /metrics.
  ports = { clients = 9092, controllers = 9093, brokers = 9094, outside = 9095, http = 9644 }

  # The listener on loopback stays for the tunnel to the console.
  is_monitored = length(var.monitoring_ranges) > 0
  http_settings = {
    for id, node in var.nodes : id => merge(
      { "http.listeners" = "HTTP://127.0.0.1:${local.ports.http},${var.logins ? "HTTPS" : "HTTP"}://${google_compute_address.inside[id].address}:${local.ports.http}" },
      var.logins ? { "listener.name.https.ssl.client.auth" = "none" } : { "http.allowed.hosts" = local.hosts[id] },
      # A node that is only a controller has no users who could authenticate.
      var.logins && !contains(node.roles, "broker") ? { "http.metrics.public" = "true" } : {},
    )
  }

  listeners = {
    for id, node in var.nodes : id => concat(
      contains(node.roles, "broker") ? [
        { name = "CLIENTS", host = local.hosts[id], port = local.ports.clients },
        { name = "INTERNAL", host = local.hosts[id], port = local.ports.brokers },
      ] : [],
      contains(node.roles, "broker") && local.is_outside ? [
        { name = "OUTSIDE", host = google_compute_address.outside[id].address, port = local.ports.outside },
      ] : [],
      contains(node.roles, "controller") ? [
        { name = "CONTROLLER", host = local.hosts[id], port = local.ports.controllers },
      ] : [],
    )
  }

  # On Windows, git may have given these files its own ends of lines, with which no script starts.
  boot_script = replace(file("${path.module}/boot.sh"), "\r", "")
  properties = {
    for id, node in var.nodes : id => replace(templatefile("${path.module}/templates/server.properties.tftpl", {
      id        = id
      roles     = node.roles
      zone      = node.zone
      listeners = local.listeners[id]
      voters    = join(",", [for id in local.voters : "${id}@${local.hosts[id]}:${local.ports.controllers}"])
      nodes     = join(";", [for id in local.ids : "User:node-${id}"])
      logins    = var.logins
      settings = merge(
        local.replicas > 1 ? { "default.replication.factor" = local.replicas } : {},
        contains(node.roles, "broker") ? {
          "replica.selector.class"        = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
          "raudal.client.rack.dns.enable" = "true"
        } : {},
        # The Ops Agent has no user.
        var.cloud_monitoring && var.logins ? { "http.metrics.public" = "true" } : {},
        local.is_monitored ? local.http_settings[id] : {},
        var.tiered_storage ? { "raudal.remote.url" = local.remote_url } : {},
        var.settings,
      )
    }), "\r", "")
  }
}
