//! Compares the security settings of the brokers. A client can choose the broker that is least strict.

use client::Admin;
use client::admin::AskError;
use config::security_summary::SecurityDifference;
use inspect::ClusterSnapshot;

use super::finding::{DoctorFinding, some};
use crate::cmd::cluster::settings::BrokerListings;

const CHECK: &str = "security settings";

/// One finding for each broker that differs from most. The check does not apply to Apache Kafka.
pub(super) async fn differences(admin: &Admin, snapshot: &ClusterSnapshot) -> Vec<DoctorFinding> {
    let listings = BrokerListings::fetch(admin, snapshot).await;
    let unread = &listings.unread;
    let mut errors = unread.iter().map(|(_, error)| error);
    if errors.any(|error| matches!(error, AskError::NotRaudal { .. })) {
        return Vec::new();
    }
    let mut findings = compare(&listings);
    if let Some((_, error)) = unread.first() {
        let ids: Vec<String> = unread.iter().map(|(id, _)| id.to_string()).collect();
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

fn compare(listings: &BrokerListings) -> Vec<DoctorFinding> {
    let Ok(Some(reference)) = listings.reference(None) else {
        return Vec::new();
    };
    let findings = listings.listed.iter().filter_map(|broker| {
        let differences = broker
            .config
            .security
            .differences(&reference.config.security);
        let texts: Vec<String> = differences.iter().map(ToString::to_string).collect();
        let text = format!(
            "broker {} differs from broker {}: {}",
            broker.id,
            reference.id,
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
