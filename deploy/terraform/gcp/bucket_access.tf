# Google gives two roles on every new bucket to the project's viewers. Assigning those roles to the nodes alone removes that
# access. A whole policy is unsuitable: destroying it also removes the owners, who then cannot empty the bucket.
#
# The buckets of an earlier version of the module keep their bindings. They are recognized by their missing `timeouts`, which
# a bucket gets only when it is created. A label could not mark them, because labels may be unknown during the plan.
locals {
  buckets = merge(
    { state = google_storage_bucket.state },
    { for bucket in google_storage_bucket.package : "package" => bucket },
    { for bucket in google_storage_bucket.tiered : "tiered" => bucket },
  )
  private_buckets = [for key, bucket in local.buckets : key if can(bucket.timeouts.create)]
}

resource "google_storage_bucket_iam_binding" "readers" {
  for_each = {
    for pair in setproduct(local.private_buckets, ["legacyBucketReader", "legacyObjectReader"]) :
    join("/", pair) => { bucket = pair[0], role = "roles/storage.${pair[1]}" }
  }

  # Unlike the name, the ID is unknown while the bucket is being replaced, which replaces the binding too.
  bucket  = local.buckets[each.value.bucket].id
  role    = each.value.role
  members = [google_service_account.nodes.member]

  # Members that an administrator adds later are kept.
  lifecycle {
    ignore_changes = [members]
  }
}
