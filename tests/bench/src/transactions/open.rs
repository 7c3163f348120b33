//! Transactions that are left open, each under an id of its own.

use std::thread;

use anyhow::{Result, anyhow, ensure};
use protocol::messages::list_transactions::ListTransactionsRequest;
use serde_json::json;
use types::{Clock as _, ErrorCode, SystemClock};

use super::producer::Producer;
use crate::args::Args;
use crate::batches::Shape;
use crate::leaders::TopicLeaders;
use crate::link::Link;
use crate::report;

const LIST_VERSION: i16 = 0;
const THREAD_COUNT: usize = 8;

/// `--topic --bootstrap --protocol --count`: each transaction has one record. They time out after 15 minutes.
pub(crate) fn run(args: &Args) -> Result<()> {
    let clock = SystemClock::new();
    let topic = args.text("topic")?;
    let topic_leaders = TopicLeaders::fetch(args.text("bootstrap")?, topic)?;
    let count: usize = args.number("count", 10_000)?;
    let shape = Shape::from_args(args)?;
    let open_from = |first: usize| -> Result<()> {
        let mut producer = Producer::connect(args, &topic_leaders, |_| shape.batch_of(0, 1))?;
        for number in (first..count).step_by(THREAD_COUNT) {
            producer.init(Some(&format!("{topic}-open-{number}")))?;
            producer.begin()?;
            producer.send_to_one(number)?;
            producer.flush()?;
        }
        Ok(())
    };
    thread::scope(|scope| {
        let start = |first| scope.spawn(move || open_from(first));
        let threads: Vec<_> = (0..THREAD_COUNT).map(start).collect();
        let mut ended = threads.into_iter().map(thread::ScopedJoinHandle::join);
        ended.try_for_each(|ended| ended.map_err(|_panic| anyhow!("a thread panicked"))?)
    })?;
    report::result(&json!({ "open_ms": clock.monotonic().as_secs_f64() * 1e3 }))
}

/// `--bootstrap` (all brokers): counts the open transactions.
pub(crate) fn count(args: &Args) -> Result<()> {
    let request = ListTransactionsRequest {
        state_filters: vec!["Ongoing".into()],
        ..ListTransactionsRequest::default()
    };
    let mut ongoing = 0;
    for address in args.text("bootstrap")?.split(',') {
        let answer = Link::connect(address)?.call(&request, LIST_VERSION)?;
        let code = ErrorCode::from_wire(answer.error_code);
        ensure!(answer.error_code == 0, "{address}: {code:?}");
        ongoing += answer.transaction_states.len();
    }
    report::result(&json!({ "ongoing": ongoing }))
}
