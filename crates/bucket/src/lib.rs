//! Object storage for tiered topics: GCS, S3, Azure or a folder, with deadlines and a cache.
