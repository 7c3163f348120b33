//! Carries out changes.

use std::time::Duration;

use axum::http::StatusCode;
use client::{Admin, Config, Error};
use inspect::survey::{ANSWER_WITHIN, within};
use tokio::sync::Semaphore;

use crate::{ApiError, RequestUser, Result};

/// Longer than a page waits for a snapshot: a change waits for disks and replicas, and its result
/// is unknown if it is given up.
pub(crate) const CHANGE_WITHIN: Duration = Duration::from_secs(10);

/// Changes at once; others wait. Their connections count against the limits of the node's own address.
static CHANGE_PERMITS: Semaphore = Semaphore::const_new(8);

/// Makes a change as the user, over connections of its own: a broker answers the requests of one
/// connection in order, so pages would wait behind a change that waits for a replica.
///
/// # Errors
/// The change is refused, or has no result in time.
pub(crate) async fn carry_out<T, F: Future<Output = client::Result<T>>>(
    user: &RequestUser,
    change: impl FnOnce(Admin) -> F,
) -> Result<T> {
    let _permit = CHANGE_PERMITS.acquire().await;
    let change = Box::pin(change(connect(user).await?));
    match within(CHANGE_WITHIN, "the change", change).await {
        Err(error @ Error::TimedOut { .. }) => {
            let late = ApiError::new(StatusCode::GATEWAY_TIMEOUT, error.to_string());
            Err(late.hint("the change may still take effect: check before you retry"))
        }
        result => Ok(result?),
    }
}

/// An admin client of the user with connections of its own, and the timeouts of a change.
pub(crate) async fn connect(user: &RequestUser) -> Result<Admin> {
    let client = user.admin().client();
    let cluster = client.cluster();
    let others = cluster.brokers.values().map(|it| it.address.clone());
    let config = Config {
        bootstrap: [client.bootstrap_address()]
            .into_iter()
            .chain(others)
            .collect(),
        connect_timeout: ANSWER_WITHIN,
        request_timeout: CHANGE_WITHIN,
        api_timeout: CHANGE_WITHIN,
        ..client.config().clone()
    };
    let own = Box::pin(client.connect_again_with(config)).await?;
    Ok(Admin::new(own))
}

/// The result of a request about one thing.
pub(crate) fn only<T>(
    results: impl IntoIterator<Item = (String, client::Result<T>)>,
) -> client::Result<T> {
    let first = results.into_iter().next().map(|(_, result)| result);
    first.unwrap_or_else(|| {
        Err(Error::Malformed {
            what: "the response to a change".to_owned(),
            reason: "it has no result".to_owned(),
        })
    })
}

/// The error of a change that was refused for every partition, as it is for a user who may not make it.
pub(crate) fn refuse_if_all_failed<'a, T: 'a>(
    results: impl IntoIterator<Item = &'a client::Result<T>>,
) -> Result<()> {
    let errors: Option<Vec<_>> = results.into_iter().map(|it| it.as_ref().err()).collect();
    match errors.as_deref() {
        Some([first, ..]) => Err((*first).clone().into()),
        _ => Ok(()),
    }
}
