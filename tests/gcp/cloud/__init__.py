"""A stand-in for the parts of Google Cloud that deploy/terraform/gcp uses. It contacts nothing."""
