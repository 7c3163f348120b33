//! Estimates a month of the cloud bill from the brokers' recent traffic and their storage. Machines are not included.

use std::collections::BTreeSet;
use std::time::Duration;

use balance::usage::{
    BrokerUsage, BrokerUsageQuery, SUGGESTED_LOCAL_RETENTION_MS, UsageCounters, ZoneBytes,
};
use client::Admin;
use client::admin::AskError;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::timeline::{UnheardBroker, ask_all};

/// The window unless the user chooses another.
pub const DEFAULT_WINDOW: Duration = Duration::from_hours(1);

const MONTH_HOURS: f64 = 730.0;
const GIB: f64 = 1_073_741_824.0;
/// The objects that a broker writes in a month of replication through the bucket, at the default interval.
const REPLICATION_MILLION_OBJECTS: f64 = 4.0 * 3600.0 * MONTH_HOURS / 1e6;
const SAVING_MIN: f64 = 1.0;

/// Prices in any currency. The defaults are Google Cloud's list prices in us-central1, in US dollars.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(rename_all = "camelCase", default)]
#[into_params(parameter_in = Query)]
pub struct CloudPrices {
    /// One GiB between two zones.
    pub zone_price: f64,
    /// One GiB of disk for a month.
    pub disk_price: f64,
    /// One GiB in the bucket for a month.
    pub bucket_price: f64,
    /// A million writes or listings.
    pub write_price: f64,
    /// A million reads.
    pub read_price: f64,
    /// For how many days the bucket keeps deleted objects, and charges for them.
    pub soft_delete_days: f64,
}

impl CloudPrices {
    /// The defaults.
    pub const LIST: Self = Self {
        zone_price: 0.01,
        disk_price: 0.10,
        bucket_price: 0.02,
        write_price: 5.0,
        read_price: 0.40,
        soft_delete_days: 7.0,
    };

    /// Checks the values that a user has entered.
    ///
    /// # Errors
    /// A sentence that names the first one out of range.
    pub fn check(&self) -> Result<(), String> {
        let values = [
            ("zone price", self.zone_price),
            ("disk price", self.disk_price),
            ("bucket price", self.bucket_price),
            ("write price", self.write_price),
            ("read price", self.read_price),
            ("number of soft delete days", self.soft_delete_days),
        ];
        let invalid = values
            .iter()
            .find(|(_, value)| !(0.0..=1e9).contains(value));
        invalid.map_or(Ok(()), |(name, value)| {
            Err(format!(
                "the {name} must be between 0 and a billion, but is {value}"
            ))
        })
    }
}

impl Default for CloudPrices {
    fn default() -> Self {
        Self::LIST
    }
}

/// What a line of the bill charges for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum CostItemKind {
    /// GiB from producers in other zones.
    Produce,
    /// GiB to followers in other zones.
    Replication,
    /// GiB to consumers in other zones.
    Fetch,
    /// GiB of disk capacity.
    Disks,
    /// GiB in the bucket.
    Bucket,
    /// GiB of deleted objects that the bucket keeps, once it deletes as much as it receives.
    SoftDelete,
    /// Millions of writes and listings.
    BucketWrites,
    /// Millions of reads.
    BucketReads,
}

/// One line of the monthly bill.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CostItem {
    /// It also determines the unit.
    pub kind: CostItemKind,
    /// The amount in a month.
    pub quantity: f64,
    /// The price of one unit.
    pub price: f64,
    /// The product of the two.
    pub cost: f64,
}

/// A change that would lower the bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum CostSavingKind {
    /// Consumers read in their zone.
    LocalReads,
    /// Old segments leave the disks, and the disks shrink.
    Tiering,
    /// Followers read from the bucket.
    BucketReplication,
    /// Producers write in their zone.
    LocalWrites,
    /// The bucket does not keep deleted objects.
    NoSoftDelete,
}

/// A setting, and the most that it would save in a month.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CostSaving {
    /// The change.
    pub kind: CostSavingKind,
    /// `key=value` pairs that are separated by spaces, or a command.
    pub setting: String,
    /// At the same prices as the bill.
    pub saving: f64,
}

/// The consumers without `client.rack` that read from leaders because of their library.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConsumersNotRedirected {
    /// The name and the version of their software, or else their client IDs. Each broker reports the latest 20.
    pub clients: Vec<String>,
    /// Their part of the monthly cost of consumers in other zones.
    pub cost: f64,
}

/// A month of 730 hours at the recent rates.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CostEstimate {
    /// The prices that were used.
    pub prices: CloudPrices,
    /// The shortest time over which a broker has measured its rates.
    pub window_seconds: u64,
    /// The number of racks. Without any, traffic between zones is not known, and has no items.
    pub zone_count: u64,
    /// The percentage of traffic whose other end is in an unknown zone. It is assumed to be spread evenly over the zones.
    pub unknown_zone_percent: f64,
    /// The lines of the bill.
    pub items: Vec<CostItem>,
    /// Their sum.
    pub total: f64,
    /// The largest comes first.
    pub savings: Vec<CostSaving>,
    /// No setting of the brokers lowers this part of the bill.
    pub not_redirected: ConsumersNotRedirected,
}

impl CostEstimate {
    /// Queries all brokers. Also returns those that are missing from the estimate.
    ///
    /// # Errors
    /// No broker responded, for example because the user lacks Describe on the cluster.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn take(
        admin: &Admin,
        window: Duration,
        prices: CloudPrices,
    ) -> Result<(Self, Vec<UnheardBroker>), AskError> {
        let query = BrokerUsageQuery {
            window_seconds: window.as_secs(),
        };
        let (brokers, unheard) = ask_all(admin, BrokerUsageQuery::SUBJECT, &query).await?;
        Ok((Self::of(&brokers, prices), unheard))
    }

    fn of(brokers: &[BrokerUsage], prices: CloudPrices) -> Self {
        let usage = ClusterUsage(brokers);
        let uploaded_gib = usage.monthly(|counters| real(counters.uploaded_bytes)) / GIB;
        let soft_deleted_gib = uploaded_gib * prices.soft_delete_days * 24.0 / MONTH_HOURS;
        let writes = usage.monthly(|counters| real(counters.bucket_writes)) / 1e6;
        let reads = usage.monthly(|counters| real(counters.bucket_reads)) / 1e6;
        let crossing = |bytes| usage.crossing_gib(bytes);
        let traffic = [
            (
                CostItemKind::Produce,
                crossing(|counters| counters.produce),
                prices.zone_price,
            ),
            (
                CostItemKind::Replication,
                crossing(|counters| counters.replication),
                prices.zone_price,
            ),
            (
                CostItemKind::Fetch,
                crossing(|counters| counters.fetch),
                prices.zone_price,
            ),
        ];
        let storage = [
            (
                CostItemKind::Disks,
                usage.gib(|broker| broker.disk_bytes),
                prices.disk_price,
            ),
            (
                CostItemKind::Bucket,
                usage.gib(|broker| broker.bucket_bytes),
                prices.bucket_price,
            ),
            (
                CostItemKind::SoftDelete,
                soft_deleted_gib,
                prices.bucket_price,
            ),
            (CostItemKind::BucketWrites, writes, prices.write_price),
            (CostItemKind::BucketReads, reads, prices.read_price),
        ];
        let lines = traffic
            .into_iter()
            .filter(|_| usage.zone_count() > 0)
            .chain(storage);
        let items: Vec<_> = lines
            .map(|(kind, quantity, price)| CostItem {
                kind,
                quantity,
                price,
                cost: quantity * price,
            })
            .collect();
        Self {
            prices,
            window_seconds: brokers
                .iter()
                .map(|broker| broker.window_ms / 1000)
                .min()
                .unwrap_or(0),
            zone_count: usage.zone_count(),
            unknown_zone_percent: usage.unknown_percent(),
            total: items.iter().map(|item| item.cost).sum(),
            savings: usage.savings(&prices, soft_deleted_gib),
            not_redirected: usage.not_redirected(&prices),
            items,
        }
    }
}

/// Sums over the brokers.
#[derive(Clone, Copy)]
struct ClusterUsage<'a>(&'a [BrokerUsage]);

impl ClusterUsage<'_> {
    fn zone_count(self) -> u64 {
        self.0
            .iter()
            .map(|broker| broker.zone_count)
            .max()
            .unwrap_or(0)
    }

    fn gib(self, bytes: fn(&BrokerUsage) -> u64) -> f64 {
        self.0.iter().map(|broker| real(bytes(broker)) / GIB).sum()
    }

    fn monthly(self, count: impl Fn(&UsageCounters) -> f64) -> f64 {
        let per_ms = |broker: &BrokerUsage| count(&broker.counters) / real(broker.window_ms.max(1));
        self.0.iter().map(per_ms).sum::<f64>() * MONTH_HOURS * 3_600_000.0
    }

    /// The share of the bytes that cross a zone if the other ends are spread evenly.
    fn crossing_share(self) -> f64 {
        1.0 - 1.0 / real(self.zone_count().max(1))
    }

    fn crossing_gib(self, bytes: fn(&UsageCounters) -> ZoneBytes) -> f64 {
        let unknown = self.monthly(|counters| real(bytes(counters).unknown));
        (self.monthly(|counters| real(bytes(counters).other)) + unknown * self.crossing_share())
            / GIB
    }

    fn unknown_percent(self) -> f64 {
        let sum = |bytes: fn(ZoneBytes) -> f64| {
            self.monthly(|counters| {
                bytes(counters.produce) + bytes(counters.fetch) + bytes(counters.replication)
            })
        };
        let unknown = sum(|bytes| real(bytes.unknown));
        100.0 * unknown / (unknown + sum(|bytes| real(bytes.same) + real(bytes.other))).max(1.0)
    }

    fn savings(self, prices: &CloudPrices, soft_deleted_gib: f64) -> Vec<CostSaving> {
        let tiering = self.gib(|broker| broker.tierable_bytes) * prices.disk_price
            - self.gib(|broker| broker.untiered_leader_bytes) * prices.bucket_price;
        let (read_setting, read_gib) = self.local_reads();
        let write_gib = self.crossing_gib(|counters| counters.produce);
        let mut savings: Vec<_> = [
            (
                CostSavingKind::LocalReads,
                read_setting,
                read_gib * prices.zone_price,
            ),
            (
                CostSavingKind::Tiering,
                format!(
                    "remote.storage.enable=true local.retention.ms={SUGGESTED_LOCAL_RETENTION_MS}"
                ),
                tiering,
            ),
            (
                CostSavingKind::BucketReplication,
                "raudal.remote.replication.enable=true".to_owned(),
                self.bucket_replication_saving(prices),
            ),
            (
                CostSavingKind::LocalWrites,
                "partitioner.rack.aware=true client.rack=ZONE".to_owned(),
                write_gib * prices.zone_price,
            ),
            (
                CostSavingKind::NoSoftDelete,
                "gcloud storage buckets update gs://BUCKET --clear-soft-delete".to_owned(),
                soft_deleted_gib * prices.bucket_price,
            ),
        ]
        .into_iter()
        .filter(|(.., saving)| *saving >= SAVING_MIN)
        .map(|(kind, setting, saving)| CostSaving {
            kind,
            setting,
            saving,
        })
        .collect();
        savings.sort_by(|a, b| b.saving.total_cmp(&a.saving));
        savings
    }

    fn not_redirected(self, prices: &CloudPrices) -> ConsumersNotRedirected {
        let gib = self.crossing_gib(|counters| counters.fetch_not_redirected);
        let brokers = self.0.iter().filter(|_| gib > 0.0);
        let clients: BTreeSet<_> = brokers
            .flat_map(|broker| &broker.clients_not_redirected)
            .collect();
        ConsumersNotRedirected {
            clients: clients.into_iter().cloned().collect(),
            cost: gib * prices.zone_price,
        }
    }

    /// The settings that consumers lack to read in their zone, and the GiB that these would keep there.
    fn local_reads(self) -> (String, f64) {
        let unknown = self.monthly(|counters| {
            real(counters.fetch.unknown) - real(counters.fetch_not_redirected.unknown)
        });
        let unknown_gib = unknown * self.crossing_share() / GIB;
        let inference = if self.0.iter().all(|broker| broker.resolves_client_racks) {
            "raudal.client.rack.ranges=ZONE:RANGE"
        } else {
            "raudal.client.rack.dns.enable=true"
        };
        if self.0.iter().all(|broker| broker.has_rack_selector) {
            return (inference.to_owned(), unknown_gib);
        }
        let mut setting =
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"
                .to_owned();
        if unknown > 0.0 {
            setting = format!("{setting} {inference}");
        }
        let gib = self.crossing_gib(|counters| counters.fetch)
            - self.crossing_gib(|counters| counters.fetch_not_redirected);
        (setting, gib)
    }

    /// Assumes two followers, which read one copy. A broker whose traffic does not pay for its objects keeps sending directly.
    fn bucket_replication_saving(self, prices: &CloudPrices) -> f64 {
        let requests = REPLICATION_MILLION_OBJECTS * (prices.write_price + 2.0 * prices.read_price);
        let soft_delete = prices.bucket_price * prices.soft_delete_days * 24.0 / MONTH_HOURS;
        let of_broker = |broker: &[BrokerUsage]| {
            let gib = ClusterUsage(broker).crossing_gib(|counters| counters.replication);
            (gib * (prices.zone_price - soft_delete / 2.0) - requests).max(0.0)
        };
        self.0.chunks(1).map(of_broker).sum()
    }
}

#[expect(
    clippy::cast_precision_loss,
    reason = "an estimate needs no more digits"
)]
const fn real(count: u64) -> f64 {
    count as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A third of 100 MB/s with three consumer groups, kept on disk for seven days.
    fn broker() -> BrokerUsage {
        let (produced, week_bytes) = (100_000_000, 100_000_000 * 7 * 86_400);
        let unknown = |unknown| ZoneBytes {
            unknown,
            ..ZoneBytes::default()
        };
        BrokerUsage {
            zone_count: 3,
            window_ms: 3000,
            counters: UsageCounters {
                produce: unknown(produced),
                fetch: unknown(3 * produced),
                replication: ZoneBytes {
                    other: 2 * produced,
                    ..ZoneBytes::default()
                },
                ..UsageCounters::default()
            },
            disk_bytes: week_bytes,
            tierable_bytes: week_bytes / 28 * 27,
            untiered_leader_bytes: week_bytes / 3,
            ..BrokerUsage::default()
        }
    }

    fn estimate(broker: BrokerUsage, prices: CloudPrices) -> CostEstimate {
        CostEstimate::of(&vec![broker; 3], prices)
    }

    fn savings(estimate: &CostEstimate) -> Vec<String> {
        let savings = estimate.savings.iter();
        savings
            .map(|one| format!("{:?} {:.0}", one.kind, one.saving))
            .collect()
    }

    #[test]
    fn a_crossing_of_100_mb_per_second_costs_2448_dollars_and_tiering_saves_most() {
        let prices = CloudPrices {
            soft_delete_days: 0.0,
            ..CloudPrices::LIST
        };
        let estimate = estimate(broker(), prices);
        let costs: Vec<_> = estimate
            .items
            .iter()
            .map(|item| format!("{:.0}", item.cost))
            .collect();
        assert_eq!(costs[..4], ["1632", "4895", "4895", "16898"]);
        assert_eq!(format!("{:.0}", estimate.total), "28320");
        assert_eq!(
            savings(&estimate),
            [
                "Tiering 15168",
                "LocalReads 4895",
                "BucketReplication 4712",
                "LocalWrites 1632"
            ]
        );
        assert!(
            estimate.savings[1]
                .setting
                .ends_with("Selector raudal.client.rack.dns.enable=true")
        );
    }

    #[test]
    fn consumers_that_are_not_redirected_are_named_and_promise_no_saving() {
        for has_rack_selector in [false, true] {
            let mut broker = BrokerUsage {
                has_rack_selector,
                clients_not_redirected: vec!["kafkajs".to_owned()],
                ..broker()
            };
            broker.counters.fetch_not_redirected.unknown = broker.counters.fetch.unknown / 3;
            let estimate = estimate(broker, CloudPrices::LIST);
            assert_eq!(estimate.not_redirected.clients, ["kafkajs"]);
            assert_eq!(format!("{:.0}", estimate.not_redirected.cost), "1632");
            let savings = savings(&estimate);
            assert!(
                savings.contains(&"LocalReads 3263".to_owned()),
                "{savings:?}"
            );
        }
    }

    #[test]
    fn the_bucket_is_not_suggested_below_the_rate_at_which_it_pays() {
        let slow = BrokerUsage {
            window_ms: 100_000,
            ..broker()
        };
        let savings = savings(&estimate(slow, CloudPrices::LIST));
        assert!(
            !savings.concat().contains("BucketReplication"),
            "{savings:?}"
        );
    }

    #[test]
    fn traffic_has_no_items_without_racks() {
        let estimate = estimate(
            BrokerUsage {
                zone_count: 0,
                ..broker()
            },
            CloudPrices::LIST,
        );
        assert_eq!(estimate.items[0].kind, CostItemKind::Disks);
    }

    #[test]
    fn a_price_that_is_negative_or_not_a_number_is_rejected_by_name() {
        for disk_price in [-0.1, f64::NAN, f64::INFINITY] {
            let error = CloudPrices {
                disk_price,
                ..CloudPrices::LIST
            }
            .check()
            .unwrap_err();
            assert!(error.starts_with("the disk price"), "{error}");
        }
    }
}
