//! The limits of both ends.

use rpc::requests::{BODY_BYTES_MAX, IN_FLIGHT_MAX, QUEUED_BYTES_MAX};

use super::*;

fn largest() -> Bytes {
    vec![7; BODY_BYTES_MAX].into()
}

#[tokio::test(start_paused = true)]
async fn the_largest_bodies_pass_in_both_directions_and_larger_ones_fail_alone() {
    let mut broker = Broker::new();
    let caller = broker.caller();
    let bodies = [
        vec![1; 1_000_000].into(),
        largest(),
        largest(),
        "small".into(),
    ];
    let calls = bodies.clone().map(|body| caller.call(request(ECHO, body)));
    assert!(soon(join_all(calls)).await == bodies.map(Ok));

    let too_large = Bytes::from(vec![0; BODY_BYTES_MAX + 1]);
    let refused = caller.call(request(ECHO, too_large.clone())).await;
    assert_eq!(refused, Err(InterBrokerError::TooLarge(BODY_BYTES_MAX + 1)));
    let call = caller.call(request(HELD, ""));
    broker.next().await.1.send(too_large).expect("awaited");
    assert_eq!(soon(call).await, Err(InterBrokerError::NotServed));
    assert_eq!(echo(&caller).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn queued_bytes_are_bounded_and_a_forgotten_call_is_not_sent() {
    let broker = Broker::new();
    let caller = broker.caller();
    let body = largest();
    let call = || caller.call(request(HELD, body.clone()));
    let queued: Vec<_> = (1..QUEUED_BYTES_MAX / BODY_BYTES_MAX)
        .map(|_| call())
        .collect();
    assert_eq!(
        call().now_or_never(),
        Some(Err(InterBrokerError::TooManyInFlight))
    );
    drop(queued);
    assert_eq!(call().now_or_never(), None);
    assert_eq!(echo(&caller).await, Ok(()));
    assert!(broker.held.is_empty());
}

#[tokio::test(start_paused = true)]
async fn requests_in_flight_are_bounded_at_both_ends() {
    let mut broker = Broker::new();
    let caller = broker.caller();
    let call = || caller.call(request(HELD, ""));
    let calls: Vec<_> = (0..IN_FLIGHT_MAX).map(|_| call()).collect();
    let mut replies = Vec::new();
    for _ in 0..IN_FLIGHT_MAX {
        replies.push(broker.next().await);
    }
    assert_eq!(
        call().now_or_never(),
        Some(Err(InterBrokerError::TooManyInFlight))
    );
    // The caller has room again, but the callee has not.
    drop(calls);
    let mut refused = pin!(call());
    assert_eq!(refused.as_mut().now_or_never(), None);
    assert_eq!(soon(refused).await, Err(InterBrokerError::TooManyInFlight));
    assert!(broker.held.is_empty());
    replies.pop();
    assert_eq!(echo(&caller).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn the_bytes_of_requests_in_progress_are_bounded() {
    let mut broker = Broker::new();
    let caller = broker.caller();
    let (body, mut replies) = (largest(), Vec::new());
    for _ in 0..8 {
        let _call = caller.call(request(HELD, body.clone()));
        replies.push(broker.next().await.1);
    }
    assert_eq!(echo(&caller).await, Err(InterBrokerError::TooManyInFlight));
    replies.pop();
    assert_eq!(echo(&caller).await, Ok(()));
}
