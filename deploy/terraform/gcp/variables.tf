variable "name" {
  description = "The name prefix of the machines and their resources: raudal gives raudal-1, raudal-2, …"
  type        = string
  default     = "raudal"

  validation {
    condition     = can(regex("^[a-z]([-a-z0-9]{0,18}[a-z0-9])?$", var.name))
    error_message = "Use a lower-case name of at most 20 letters, digits and dashes, beginning with a letter."
  }
}

variable "subnetwork" {
  description = "The google_compute_subnetwork (resource or data source) of the machines, with private_ip_google_access"
  type = object({
    self_link = string
    network   = string
    region    = string
  })
}

variable "nodes" {
  description = "The machines by node ID. A node is a broker and a controller unless roles says otherwise"
  type = map(object({
    zone         = string
    roles        = optional(list(string), ["broker", "controller"])
    machine_type = optional(string)
    disk_gb      = optional(number)
  }))

  validation {
    condition     = alltrue([for id in keys(var.nodes) : can(regex("^[1-9][0-9]{0,8}$", id))])
    error_message = "Node IDs must be positive integers."
  }
  validation {
    condition = alltrue([
      for node in values(var.nodes) : length(node.roles) > 0 && length(setsubtract(node.roles, ["broker", "controller"])) == 0
    ])
    error_message = "The roles of a node must be broker, controller or both."
  }
  validation {
    condition     = length([for node in values(var.nodes) : node if contains(node.roles, "controller")]) % 2 == 1
    error_message = "Use one, three or five controllers: an even number tolerates no more failures than the odd number below it."
  }
}

variable "machine_type" {
  description = "The default machine type"
  type        = string
  default     = "e2-standard-2"
}

variable "disk_gb" {
  description = "The default size of the data disks. It can be increased later"
  type        = number
  default     = 50
}

variable "disk_type" {
  description = "The type of the data disks"
  type        = string
  default     = "pd-balanced"
}

variable "image" {
  description = "The boot image of new machines: Debian 12 or later. Existing machines keep their image"
  type        = string
  default     = "debian-cloud/debian-12"
}

variable "package" {
  description = "Raudal's .deb: a local file, which is uploaded to a bucket, or gs://BUCKET/OBJECT with package_sha256"
  type        = string
}

variable "package_sha256" {
  description = "The SHA-256 checksum of a package in a bucket"
  type        = string
  default     = null

  validation {
    condition     = var.package_sha256 == null || can(regex("^[0-9a-f]{64}$", var.package_sha256))
    error_message = "Write the sha256 as 64 hexadecimal digits, as sha256sum prints it."
  }
  validation {
    condition     = startswith(var.package, "gs://") == (var.package_sha256 != null)
    error_message = "A package in a bucket needs package_sha256; the checksum of a local file is computed."
  }
}

variable "client_ranges" {
  description = "Addresses inside the network from which clients connect, such as 10.0.0.0/16"
  type        = list(string)
  default     = []
}

variable "outside_ranges" {
  description = "Public address ranges from which clients connect. If any is set, the machines get public addresses"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for range in var.outside_ranges : can(cidrnetmask(range)) && !endswith(range, "/0")])
    error_message = "Write an IPv4 range such as 203.0.113.7/32. The whole internet (/0) is not allowed."
  }
}

variable "monitoring_ranges" {
  description = "Addresses that may reach /metrics and the console on port 9644, such as that of Prometheus"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for range in var.monitoring_ranges : can(cidrnetmask(range)) && !endswith(range, "/0")])
    error_message = "Write an IPv4 range such as 10.0.0.7/32. The whole internet (/0) is not allowed."
  }
}

variable "logins" {
  description = "Whether to enable client authentication and mTLS between nodes, with the files of kcli security init in Secret Manager"
  type        = bool
  default     = false
}

variable "tiered_storage" {
  description = "Whether to create a bucket for tiered storage and backups, and configure the nodes to use it"
  type        = bool
  default     = false

  validation {
    condition     = !(var.tiered_storage && contains(keys(var.settings), "raudal.remote.url"))
    error_message = "Set either tiered_storage, which creates a bucket, or raudal.remote.url in settings for an existing bucket."
  }
}

variable "settings" {
  description = "Additional keys of server.properties, for all nodes"
  type        = map(string)
  default     = {}
}

variable "protect" {
  description = "Whether Terraform refuses to delete machines, data disks and the bucket of tiered_storage"
  type        = bool
  default     = true
}

variable "labels" {
  description = "Additional labels for machines, disks, secrets and buckets"
  type        = map(string)
  default     = {}
}
