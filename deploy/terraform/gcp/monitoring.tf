# With cloud_monitoring, Google's Ops Agent on each machine sends the journal and the node's metrics.
locals {
  job      = "raudal-${var.name}"
  selector = "{job=\"${local.job}\"}"

  ops_agent_config = yamlencode({
    logging = {
      receivers = { journal = { type = "systemd_journald" } }
      service   = { pipelines = { default_pipeline = { receivers = ["journal"] } } }
    }
    metrics = {
      receivers = {
        raudal = {
          type = "prometheus"
          config = {
            scrape_configs = [{
              job_name        = local.job
              scrape_interval = "60s"
              static_configs  = [{ targets = ["127.0.0.1:${local.ports.http}"] }]
              # Google bills each sample, and these series grow with the number of partitions.
              metric_relabel_configs = [{ source_labels = ["partition"], regex = ".+", action = "drop" }]
            }]
          }
        }
      }
      service = { pipelines = { raudal = { receivers = ["raudal"] } } }
    }
  })

  alerts = {
    disk = {
      title  = "A data disk is almost full"
      query  = "raudal_log_dir_free_bytes${local.selector} / raudal_log_dir_size_bytes${local.selector} < 0.15"
      remedy = "Less than 15 % is free. Raise disk_gb, or lower the retention of the largest topics."
    }
    health = {
      title = "The cluster is unhealthy"
      query = join(" or ", [
        "(count(process_open_fds${local.selector}) or vector(0)) < ${length(var.nodes)}",
        "sum(kafka_controller_kafkacontroller_activecontrollercount${local.selector}) < 1",
        "sum(kafka_controller_kafkacontroller_offlinepartitionscount${local.selector}) > 0",
        "sum(kafka_server_replicamanager_offlinereplicacount${local.selector}) > 0",
        "sum(kafka_server_replicamanager_underreplicatedpartitions${local.selector}) > 0",
      ])
      remedy = "A node does not report, no controller is active, or partitions are offline or under-replicated. Run `kcli cluster health`."
    }
  }
}

resource "google_project_iam_member" "ops_agent" {
  for_each = toset(var.cloud_monitoring ? ["logging.logWriter", "monitoring.metricWriter"] : [])

  project = google_service_account.nodes.project
  role    = "roles/${each.key}"
  member  = google_service_account.nodes.member
}

resource "google_monitoring_notification_channel" "email" {
  for_each = var.alert_emails

  display_name = "${var.name}: ${each.key}"
  type         = "email"
  labels       = { email_address = each.key }
  # Terraform deletes a channel before it removes it from the policies.
  force_delete = true
}

resource "google_monitoring_alert_policy" "this" {
  for_each = var.cloud_monitoring ? local.alerts : {}

  display_name          = "${var.name}: ${each.value.title}"
  combiner              = "OR"
  notification_channels = [for channel in google_monitoring_notification_channel.email : channel.name]

  conditions {
    display_name = each.value.title

    condition_prometheus_query_language {
      query = each.value.query
      # Longer than a restart or a live migration.
      duration            = "300s"
      evaluation_interval = "60s"
      # The metrics do not exist before the first node has reported them.
      disable_metric_validation = true
    }
  }

  documentation {
    content = each.value.remedy
  }
}
