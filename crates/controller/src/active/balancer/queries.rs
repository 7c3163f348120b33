//! Responds to the clients' requests that brokers forward with `QueryBalancer`.

use std::sync::Arc;

use balance::queries::{BalanceStatusQuery, HealRequest, UnpinRequest};
use balance::whatif::{ForecastInput, WhatIfQuery, forecast};
use bytes::Bytes;
use metadata::v1;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::task::spawn_blocking;
use types::{ErrorCode, NodeId};

use super::{BalancerRuntime, BalancerTerm};
use crate::active::{ControllerEvent, ControllerRequestError, MailboxMessage, cause};

/// The maximum size of a query's JSON.
const QUERY_BYTES_MAX: usize = 1 << 20;

type QueryResult = Result<Bytes, ControllerRequestError>;

impl BalancerRuntime {
    /// Returns the response as JSON. The broker has authorized the `client`.
    pub(crate) async fn query(
        self: &Arc<Self>,
        subject: &str,
        json: &[u8],
        client: &v1::Cause,
    ) -> QueryResult {
        // This has the quorum confirm the leadership: a deposed controller would forecast from outdated metadata.
        self.mailbox
            .ask(|reply| MailboxMessage::DescribeQuorum { reply })
            .await?;
        let cause = cause::of_client(&client.principal, &client.client_host, &client.client_id);
        match subject {
            WhatIfQuery::SUBJECT => {
                let query = parse(json)?;
                self.compute(move |runtime, term| runtime.what_if(term, &query))
                    .await
            }
            BalanceStatusQuery::SUBJECT => {
                let BalanceStatusQuery {} = parse(json)?;
                self.compute(Self::status).await
            }
            HealRequest::SUBJECT => {
                let request = parse(json)?;
                self.compute(move |runtime, term| runtime.heal(term, request, &cause))
                    .await
            }
            UnpinRequest::SUBJECT => {
                let request = parse(json)?;
                let event = |reply| ControllerEvent::Unpin {
                    request,
                    cause,
                    reply,
                };
                to_json(&self.mailbox.ask(event).await?)
            }
            _ => Err(invalid(&"the controller does not know the query's subject")),
        }
    }

    /// Runs `work` on a blocking thread. The request's deadline bounds the wait for a permit, and the thread keeps the
    /// permit even if the request is abandoned.
    async fn compute(
        self: &Arc<Self>,
        work: impl FnOnce(&Self, &BalancerTerm) -> QueryResult + Send + 'static,
    ) -> QueryResult {
        let permit = Arc::clone(&self.query_permits).acquire_owned().await;
        let (runtime, term) = (Arc::clone(self), self.current_term()?);
        let computed = spawn_blocking(move || {
            let _permit = permit;
            work(&runtime, &term)
        });
        computed.await.map_err(|error| internal(&error))?
    }

    fn status(&self, term: &BalancerTerm) -> QueryResult {
        let balancer = term.balancer.lock().clone();
        to_json(&self.with_input(term, |input| balancer.status(input)))
    }

    fn what_if(&self, term: &BalancerTerm, query: &WhatIfQuery) -> QueryResult {
        let balancer = term.balancer.lock().clone();
        let response = self.with_input(term, |input| {
            let input = ForecastInput {
                voters: &self.quorum.view().voters,
                image: input.image,
                model: &balancer.model(input),
                settings: input.settings,
            };
            forecast(&input, query)
        });
        to_json(&response.map_err(|error| invalid(&error))?)
    }

    fn heal(&self, term: &BalancerTerm, request: HealRequest, cause: &v1::Cause) -> QueryResult {
        let brokers: Vec<_> = request.brokers.into_iter().map(NodeId).collect();
        let mut balancer = term.balancer.lock();
        let healed = self.with_input(term, |input| balancer.heal(input, &brokers));
        drop(balancer);
        healed.map_err(|error| invalid(&error))?;
        tracing::info!(
            ?brokers,
            principal = cause.principal,
            "recreating the replicas of brokers on request"
        );
        term.changed.notify_one();
        to_json(&())
    }
}

fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, ControllerRequestError> {
    if json.len() > QUERY_BYTES_MAX {
        return Err(invalid(&format!(
            "the query is larger than {QUERY_BYTES_MAX} bytes"
        )));
    }
    serde_json::from_slice(json).map_err(|error| invalid(&error))
}

fn to_json(response: &impl Serialize) -> QueryResult {
    serde_json::to_vec(response)
        .map(Bytes::from)
        .map_err(|error| internal(&error))
}

/// The message may quote the query, and has to fit into an HTTP/2 header.
fn invalid(reason: &dyn ToString) -> ControllerRequestError {
    const MESSAGE_BYTES_MAX: usize = 1024;
    let mut message = reason.to_string();
    message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
    ControllerRequestError::Code {
        code: ErrorCode::InvalidRequest,
        message,
    }
}

fn internal(error: &dyn std::error::Error) -> ControllerRequestError {
    ControllerRequestError::code(ErrorCode::UnknownServerError, error)
}
