//! Reads the configuration of running brokers.

use std::time::Duration;

use client::admin::{AskError, Resource};
use client::{Admin, Error};
use config::listing::BrokerConfigListing;
use inspect::ClusterSnapshot;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::members;
use crate::failure::Result;

pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// The running broker whose configuration a new node takes over.
#[derive(Debug, Clone)]
pub(super) struct ReferenceBroker {
    pub(super) id: i32,
    /// The host that it advertises to kcli.
    pub(super) host: String,
    pub(super) config: BrokerConfigListing,
}

impl ReferenceBroker {
    /// The first broker other than `except` that lists its configuration. Voters come first, because they have the settings
    /// of both roles. `None` if no other broker is up.
    ///
    /// # Errors
    /// That of the first broker, if all of them fail.
    pub(super) async fn find(
        admin: &Admin,
        snapshot: &ClusterSnapshot,
        except: i32,
    ) -> Result<Option<Self>, AskError> {
        let (mut others, up) = (members::all(snapshot), snapshot.up());
        others.retain(|member| member.id != except && up.contains(&member.id));
        others.sort_by_key(|member| !member.is_voter);
        let mut first_error = None;
        for member in others {
            match listing(admin, member.id).await {
                Ok(config) => {
                    return Ok(Some(Self {
                        id: member.id,
                        host: member.address.map(|it| it.host).unwrap_or_default(),
                        config,
                    }));
                }
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        first_error.map_or(Ok(None), Err)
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
