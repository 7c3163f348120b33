variable "name" {
  description = "What the machines and all that belongs to them are called: raudal gives raudal-1, raudal-2, …"
  type        = string
  default     = "raudal"

  validation {
    condition     = can(regex("^[a-z]([-a-z0-9]{0,18}[a-z0-9])?$", var.name))
    error_message = "Take a lower-case name of at most 20 letters, digits and dashes, beginning with a letter."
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
  description = "The machines by node id. A node is a broker and a controller unless roles says otherwise"
  type = map(object({
    zone         = string
    roles        = optional(list(string), ["broker", "controller"])
    machine_type = optional(string)
    disk_gb      = optional(number)
  }))

  validation {
    condition     = alltrue([for id in keys(var.nodes) : can(regex("^[1-9][0-9]{0,8}$", id))])
    error_message = "Node ids are whole numbers from 1."
  }
  validation {
    condition = alltrue([
      for node in values(var.nodes) : length(node.roles) > 0 && length(setsubtract(node.roles, ["broker", "controller"])) == 0
    ])
    error_message = "The roles of a node are broker, controller or both."
  }
  validation {
    condition     = length([for node in values(var.nodes) : node if contains(node.roles, "controller")]) % 2 == 1
    error_message = "Take one, three or five controllers: with an even number, one more machine does not survive one more failure."
  }
}

variable "machine_type" {
  description = "The type of machines that name none"
  type        = string
  default     = "e2-standard-2"
}

variable "disk_gb" {
  description = "The size of data disks that name none. It can grow"
  type        = number
  default     = 50
}

variable "disk_type" {
  description = "The type of the data disks"
  type        = string
  default     = "pd-balanced"
}

variable "image" {
  description = "What new machines boot from: Debian 12 or later. Machines that exist keep theirs"
  type        = string
  default     = "debian-cloud/debian-12"
}

variable "package" {
  description = "Raudal's .deb: a file here, which is put into a bucket, or gs://BUCKET/OBJECT with package_sha256"
  type        = string
}

variable "package_sha256" {
  description = "The checksum of a package in a bucket"
  type        = string
  default     = null

  validation {
    condition     = var.package_sha256 == null || can(regex("^[0-9a-f]{64}$", var.package_sha256))
    error_message = "Write the sha256 as 64 digits, as sha256sum prints it."
  }
  validation {
    condition     = startswith(var.package, "gs://") == (var.package_sha256 != null)
    error_message = "A package in a bucket needs package_sha256; that of a file here is computed."
  }
}

variable "client_ranges" {
  description = "Addresses inside the network from which clients connect, as in 10.0.0.0/16"
  type        = list(string)
  default     = []
}

variable "outside_ranges" {
  description = "Addresses of the internet from which clients connect. With one, the machines get public addresses"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for range in var.outside_ranges : can(cidrnetmask(range)) && !endswith(range, "/0")])
    error_message = "Write an IPv4 address as 203.0.113.7/32. All of the internet (/0) is refused."
  }
}

variable "monitoring_ranges" {
  description = "Addresses that may reach /metrics and the console on port 9644, such as that of Prometheus"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for range in var.monitoring_ranges : can(cidrnetmask(range)) && !endswith(range, "/0")])
    error_message = "Write an IPv4 range such as 10.0.0.7/32. The whole internet (/0) is refused."
  }
}

variable "logins" {
  description = "Whether clients log in and nodes show certificates, with the files of kcli security init in Secret Manager"
  type        = bool
  default     = false
}

variable "settings" {
  description = "Further keys of server.properties, for all nodes"
  type        = map(string)
  default     = {}
}

variable "protect" {
  description = "Whether Terraform refuses to delete machines and data disks"
  type        = bool
  default     = true
}

variable "labels" {
  description = "Further labels of machines, disks, secrets and buckets"
  type        = map(string)
  default     = {}
}
