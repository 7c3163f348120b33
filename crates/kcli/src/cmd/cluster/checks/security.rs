//! Compares the security settings of the brokers. A client can choose the broker that is least strict.

use client::Admin;
use client::admin::AskError;
use config::security_summary::{SecurityDifference, SecuritySummary};
use futures_util::future::join_all;
use inspect::ClusterSnapshot;

use super::finding::{DoctorFinding, some};
use crate::cmd::cluster::settings;

const CHECK: &str = "security settings";

/// One finding for each broker that differs from most. The check does not apply to Apache Kafka.
pub(super) async fn differences(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    let ids = snapshot.up();
    let listings = join_all(ids.iter().map(|id| settings::listing(admin, *id))).await;
    let (mut summaries, mut unread) = (Vec::new(), Vec::new());
    for (id, listing) in ids.into_iter().zip(listings) {
        match listing {
            Ok(listing) => summaries.push((id, listing.security)),
            Err(AskError::NotRaudal { .. }) => return Vec::new(),
            Err(error) => unread.push((id.to_string(), error)),
        }
    }
    let mut findings = compare(&summaries);
    if let Some((_, error)) = unread.first() {
        let ids: Vec<String> = unread.iter().map(|(id, _)| id.clone()).collect();
        let text = format!("not compared for brokers {}: {error}", some(&ids));
        findings.push(DoctorFinding::unknown(CHECK, text));
    }
    if findings.is_empty() {
        let text =
            "all brokers that are up agree; secrets and the contents of files are not compared";
        findings.push(DoctorFinding::ok(CHECK, text));
    }
    findings
}

fn compare(summaries: &[(i32, SecuritySummary)]) -> Vec<DoctorFinding> {
    let dissenters = |expected: &SecuritySummary| {
        let all = summaries.iter();
        all.filter(|(_, summary)| !summary.differences(expected).is_empty())
            .count()
    };
    let usual = summaries
        .iter()
        .min_by_key(|(id, summary)| (dissenters(summary), *id));
    let Some((reference, expected)) = usual else {
        return Vec::new();
    };
    let findings = summaries.iter().filter_map(|(id, summary)| {
        let differences = summary.differences(expected);
        let texts: Vec<String> = differences.iter().map(ToString::to_string).collect();
        let text = format!(
            "broker {id} differs from broker {reference}: {}",
            texts.join("; ")
        );
        let remedy = "give all brokers the same settings, and restart those that you change";
        if differences.is_empty() {
            None
        } else if differences
            .iter()
            .all(SecurityDifference::is_in_listener_names)
        {
            Some(DoctorFinding::warn(CHECK, text, remedy))
        } else {
            Some(DoctorFinding::bad(CHECK, text, remedy))
        }
    });
    findings.collect()
}
