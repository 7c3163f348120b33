//! Reads the configuration of running brokers.

use std::time::Duration;

use client::admin::{AskError, Resource};
use client::{Admin, Error};
use config::listing::BrokerConfigListing;
use futures_util::future::join_all;
use inspect::ClusterSnapshot;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::members;
use crate::failure::Result;

pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// A running broker that has listed its configuration.
#[derive(Debug, Clone)]
pub(super) struct ListedBroker {
    pub(super) id: i32,
    /// The host that it advertises to kcli.
    pub(super) host: String,
    pub(super) config: BrokerConfigListing,
}

/// The configurations of the brokers that are up.
#[derive(Debug, Default)]
pub(super) struct BrokerListings {
    /// Voters come first, because they have the settings of both roles.
    pub(super) listed: Vec<ListedBroker>,
    pub(super) unread: Vec<(i32, AskError)>,
}

impl BrokerListings {
    pub(super) async fn fetch(admin: &Admin, snapshot: &ClusterSnapshot) -> Self {
        let (mut brokers, up) = (members::all(snapshot), snapshot.up());
        brokers.retain(|member| up.contains(&member.id));
        brokers.sort_by_key(|member| !member.is_voter);
        let responses = join_all(brokers.iter().map(|member| listing(admin, member.id))).await;
        let mut all = Self::default();
        for (member, response) in brokers.into_iter().zip(responses) {
            match response {
                Ok(config) => all.listed.push(ListedBroker {
                    id: member.id,
                    host: member.address.map(|it| it.host).unwrap_or_default(),
                    config,
                }),
                Err(error) => all.unread.push((member.id, error)),
            }
        }
        all
    }

    /// The reference broker, which others are copied from and compared with: the first one whose security settings most
    /// brokers share. The broker `except` does not count. `None` if no other broker is up.
    ///
    /// # Errors
    /// That of the first broker, if all of them have failed.
    pub(super) fn reference(
        &self,
        except: Option<i32>,
    ) -> Result<Option<&ListedBroker>, &AskError> {
        let counted = || self.listed.iter().filter(|it| Some(it.id) != except);
        let usual = counted().min_by_key(|candidate| {
            let expected = &candidate.config.security;
            let differs = |it: &&ListedBroker| !it.config.security.differences(expected).is_empty();
            counted().filter(differs).count()
        });
        match self.unread.iter().find(|(id, _)| Some(*id) != except) {
            Some((_, error)) if usual.is_none() => Err(error),
            _ => Ok(usual),
        }
    }
}

/// Sends a broker query with a timeout.
pub(super) async fn query<R: DeserializeOwned>(
    admin: &Admin,
    id: i32,
    subject: &str,
    request: &(impl Serialize + Sync),
) -> Result<R, AskError> {
    let response = timeout(QUERY_TIMEOUT, admin.ask(id, subject, request)).await;
    response.unwrap_or_else(|_elapsed| {
        Err(AskError::Failed(Error::TimedOut {
            what: format!("{subject} of broker {id}"),
            after: QUERY_TIMEOUT,
            last: None,
        }))
    })
}

/// Every key of a broker.
pub(super) async fn listing(admin: &Admin, id: i32) -> Result<BrokerConfigListing, AskError> {
    query(admin, id, BrokerConfigListing::SUBJECT, &()).await
}

/// The effective value of the first of these keys that has one, from `DescribeConfigs`.
pub(super) async fn effective_value(
    admin: &Admin,
    id: i32,
    names: &[&str],
) -> Result<Option<String>> {
    let configs = admin.describe_configs(&Resource::broker(id), false).await?;
    Ok(names.iter().find_map(|name| {
        let config = configs.iter().find(|config| config.name == *name)?;
        config.value.clone().filter(|value| !value.is_empty())
    }))
}
