//! The records that a share group has in flight, as the partition leaders report them.

use client::Admin;
use client::admin::AskError;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use crate::timeline::{UnheardBroker, ask_all};

const SUBJECT: &str = "share inflight";

/// The records of a share group that were delivered at least once and are not finished.
#[derive(Debug)]
pub struct InFlightRecords {
    /// Sorted by topic, partition and offset.
    pub ranges: Vec<InFlightRange>,
    /// Whether a broker omitted ranges because there are too many.
    pub is_truncated: bool,
    /// The brokers whose partitions are missing.
    pub unheard: Vec<UnheardBroker>,
}

/// Consecutive records of a partition that are in the same delivery state.
#[derive(Debug, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct InFlightRange {
    /// The topic.
    #[serde(default)]
    #[schema(required)]
    pub topic: String,
    /// The partition.
    #[serde(default)]
    #[schema(required)]
    pub partition: i32,
    /// The offset of the first record.
    pub first_offset: i64,
    /// The offset of the last record (inclusive).
    pub last_offset: i64,
    /// `acquired` by a member, `available` for another delivery, or `archiving` until the dead letter is written.
    pub state: String,
    /// How often the records have been delivered.
    pub delivery_count: i32,
    /// The member that holds the acquisition lock.
    #[schema(required)]
    pub member_id: Option<String>,
    /// The client ID of that member.
    #[schema(required)]
    pub client_id: Option<String>,
    /// The IP address of that member.
    #[schema(required)]
    pub client_host: Option<String>,
    /// The time since the acquisition.
    #[schema(required)]
    pub held_ms: Option<u64>,
    /// The time until the lock expires or, for available records, until the back-off ends.
    #[schema(required)]
    pub remaining_ms: Option<u64>,
}

/// The response of one broker.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BrokerListing {
    partitions: Vec<PartitionListing>,
    is_truncated: bool,
}

#[derive(Deserialize)]
struct PartitionListing {
    topic: String,
    partition: i32,
    ranges: Vec<InFlightRange>,
}

impl InFlightRecords {
    /// Queries every broker. Topics that the user may not describe are omitted.
    ///
    /// # Errors
    /// No broker returned a listing, for example because the user lacks Describe on the group, or the brokers are
    /// Apache Kafka.
    pub async fn of_group(admin: &Admin, group: &str) -> Result<Self, AskError> {
        let question = json!({ "group": group });
        let (listings, unheard) = ask_all::<BrokerListing>(admin, SUBJECT, &question).await?;
        let is_truncated = listings.iter().any(|listing| listing.is_truncated);
        let mut partitions: Vec<_> = listings
            .into_iter()
            .flat_map(|listing| listing.partitions)
            .collect();
        partitions.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        let ranges = partitions.into_iter().flat_map(|listing| {
            listing.ranges.into_iter().map(move |range| InFlightRange {
                topic: listing.topic.clone(),
                partition: listing.partition,
                ..range
            })
        });
        Ok(Self {
            ranges: ranges.collect(),
            is_truncated,
            unheard,
        })
    }
}
