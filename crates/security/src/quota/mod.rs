//! Client quotas: the bytes, request time and mutations that a client may use per second.
//!
//! ```text
//! client ─► Quotas: which quota applies, and who shares it ─► QuotaBuckets: the throttle time
//! ```

mod clients;
mod kind;
mod list;
mod quota_buckets;
mod token_bucket;

pub use clients::{Clients, Whom};
pub use kind::{Kind, Limit};
pub use list::{Quotas, Share};
pub use quota_buckets::QuotaBuckets;
pub use token_bucket::TokenBucket;
