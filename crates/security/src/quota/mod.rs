//! How much clients may use: bytes, time and changes in a second.
//!
//! ```text
//! who asks ─► Quotas: the limit that holds, and who shares it ─► Meters: how long the client has to pause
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
