//! `DescribeTransactions` (65) and `ListTransactions` (66): what the coordinators on this broker know.

use std::collections::HashSet;
use std::sync::Arc;

use coordinator::by_topic;
use coordinator::transaction::{ListTransactionsFilter, TransactionRequest, TransactionResponse};
use futures_util::future::{Either, join_all, ready};
use net::server::ServiceReply;
use patterns::{CompiledPattern, PatternBudget, PatternSyntax};
use protocol::Str;
use protocol::messages::describe_transactions::{
    self, DescribeTransactionsRequest, DescribeTransactionsResponse, TopicData,
};
use protocol::messages::list_transactions::{
    self, ListTransactionsRequest, ListTransactionsResponse,
};
use security::acl::{Authorizer, Operation, ResourceKind};
use types::ErrorCode;

use super::IDS_MAX;
use crate::access::ClientIdentity;
use crate::api::RequestContext;

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: DescribeTransactionsRequest,
) -> ServiceReply {
    let ids = request.transactional_ids;
    if ids.len() > IDS_MAX {
        return ServiceReply::Close("too many transactional ids in one request");
    }
    let mut named = HashSet::new();
    let asked = join_all(ids.iter().map(|id| {
        let error = match id {
            _ if !ctx.authorize(Operation::Describe, ResourceKind::TransactionalId, id) => {
                ErrorCode::TransactionalIdAuthorizationFailed
            }
            // The answer may be a million times as large as the name.
            _ if id.is_empty() || !named.insert(id) => ErrorCode::InvalidRequest,
            _ => {
                return Either::Left(
                    ctx.state
                        .coordinators
                        .transactions
                        .handle(id, TransactionRequest::Describe),
                );
            }
        };
        Either::Right(ready(TransactionResponse::Refused(error)))
    }));
    let (state, identity) = (Arc::clone(ctx.state), ClientIdentity::of(ctx.connection));
    ctx.respond_later(async move {
        let answers = asked.await;
        let image = state.core.image();
        let authorizer = identity.guard(&state.core, &image);
        let states = ids
            .into_iter()
            .zip(answers)
            .map(|(id, answer)| described(id, answer, authorizer));
        DescribeTransactionsResponse {
            transaction_states: states.collect(),
            ..DescribeTransactionsResponse::default()
        }
    })
}

fn described(
    transactional_id: Str,
    answer: TransactionResponse,
    authorizer: Authorizer<'_>,
) -> describe_transactions::TransactionState {
    let mut state = describe_transactions::TransactionState {
        transactional_id,
        ..describe_transactions::TransactionState::default()
    };
    match answer {
        TransactionResponse::Described(transaction) => {
            let topics = by_topic(&transaction.partitions).into_iter();
            let topics = topics.filter(|(name, _)| {
                authorizer.authorize(Operation::Describe, ResourceKind::Topic, name)
            });
            state.topics = topics
                .map(|(topic, partitions)| TopicData { topic, partitions })
                .collect();
            state.transaction_state = Str::from_static(transaction.phase.name());
            state.transaction_timeout_ms = transaction.timeout_ms;
            state.transaction_start_time_ms = transaction.started_ms;
            state.producer_id = transaction.producer.id.0;
            state.producer_epoch = transaction.producer.epoch.0;
        }
        TransactionResponse::Refused(code) => state.error_code = code.to_wire(),
        _ => state.error_code = ErrorCode::UnknownServerError.to_wire(),
    }
    state
}

pub(crate) fn list(ctx: &RequestContext<'_>, mut request: ListTransactionsRequest) -> ServiceReply {
    let listed = listed(ctx, &request);
    let pattern = request.transactional_id_pattern.filter(|it| !it.is_empty());
    request
        .state_filters
        .retain(|name| !ListTransactionsFilter::knows_state(name));
    let response = move |listed| match listed {
        Ok(transaction_states) => ListTransactionsResponse {
            transaction_states,
            unknown_state_filters: request.state_filters,
            ..ListTransactionsResponse::default()
        },
        Err(code) => ListTransactionsResponse {
            error_code: ErrorCode::to_wire(code),
            ..ListTransactionsResponse::default()
        },
    };
    let Some(pattern) = pattern else {
        return ctx.respond(&response(listed));
    };
    let invalid = |_reason| ErrorCode::InvalidRegularExpression;
    let matched = ctx
        .state
        .core
        .client_workers
        .run_if_wanted(move |_| matching(listed?, &pattern, MATCH_STEPS).map_err(invalid));
    let busy = Err(ErrorCode::CoordinatorNotAvailable);
    ctx.respond_later(async move {
        match matched {
            Ok(matched) => response(matched.await.unwrap_or(busy)),
            Err(_busy) => response(busy),
        }
    })
}

/// About a second of a worker thread. A list of some hundred words needs far more than a request thread could spare.
const MATCH_STEPS: usize = 20_000_000;

type Listed = Result<Vec<list_transactions::TransactionState>, ErrorCode>;

fn listed(ctx: &RequestContext<'_>, request: &ListTransactionsRequest) -> Listed {
    let filter = ListTransactionsFilter::new(request, ctx.state.core.clock.wall_ms());
    let image = ctx.image();
    let authorizer = ctx.guard(&image);
    let mut states = Vec::new();
    ctx.state
        .coordinators
        .transactions
        .for_each(|id, transaction| {
            if filter.passes(transaction)
                && authorizer.authorize(Operation::Describe, ResourceKind::TransactionalId, id)
            {
                states.push(list_transactions::TransactionState {
                    transactional_id: id.into(),
                    producer_id: transaction.producer.id.0,
                    transaction_state: Str::from_static(transaction.phase.name()),
                });
            }
        })?;
    Ok(states)
}

/// Keeps the transactions whose ids match. Runs on a worker thread, because there may be any number of them.
fn matching(
    states: Vec<list_transactions::TransactionState>,
    pattern: &str,
    match_steps: usize,
) -> patterns::Result<Vec<list_transactions::TransactionState>> {
    let mut budget = PatternBudget::for_request();
    let pattern = CompiledPattern::compile(pattern, PatternSyntax::Re2, &mut budget)?;
    let (mut matcher, mut budget) = (pattern.matcher(), PatternBudget::new(match_steps));
    let mut kept = Vec::new();
    for state in states {
        if matcher.is_match(&state.transactional_id, &mut budget)? {
            kept.push(state);
        }
    }
    Ok(kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(id: &str, pattern: &str) -> patterns::Result<usize> {
        let state = list_transactions::TransactionState {
            transactional_id: id.into(),
            ..list_transactions::TransactionState::default()
        };
        matching(vec![state], pattern, 100_000).map(|states| states.len())
    }

    #[test]
    fn a_pattern_matches_the_characters_of_an_id() {
        assert_eq!(count("año", "a.o"), Ok(1));
        assert_eq!(count("AÑO", r"(?i)año|\d"), Ok(1));
        assert_eq!(count("año-1", r"\p{L}+"), Ok(0));
    }

    #[test]
    fn a_long_list_of_words_is_matched_against_many_ids() {
        let word = |index: u64| format!("{:08x}", index.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32);
        let words: Vec<_> = (1..=300).map(word).collect();
        let states = (1..=1000).map(|index| list_transactions::TransactionState {
            transactional_id: format!("app-{}-tx", word(index)).as_str().into(),
            ..list_transactions::TransactionState::default()
        });
        let pattern = format!(".*({}).*", words.join("|"));
        let kept = matching(states.collect(), &pattern, MATCH_STEPS);
        assert_eq!(kept.map(|states| states.len()), Ok(300));
    }

    #[test]
    fn a_pattern_that_is_too_costly_to_match_fails_the_request() {
        let stopped = count(&"a".repeat(5000), ".*a.{4000}");
        assert_eq!(stopped, Err(patterns::Error::TooCostly));
    }
}
