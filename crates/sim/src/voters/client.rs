//! The client: what an active controller does, wherever one leads.

use std::time::Duration;

use metadata::{MetadataOffset, v1};
use tokio::time::{sleep, timeout};
use types::Uuid;

use super::machine::VoterCluster;
use crate::random::{SimRandom, ms};

/// How long one decision may take. What becomes of it after that is not known.
const REQUEST_TIMEOUT: Duration = ms(3000);
/// Pause between two looks for a leader or an order.
const POLL_INTERVAL: Duration = ms(10);

/// Creates a topic as soon as a voter leads, as an active controller begins with a decision, and then as many as are
/// ordered, one after the other. Notes which were acknowledged.
pub(super) async fn decide(cluster: &VoterCluster, mut random: SimRandom, pause_max: Duration) {
    let mut number = 0;
    let mut active = None;
    loop {
        let leaders = cluster.reigns().into_iter().filter(|(_, it)| it.is_self);
        let leaders: Vec<_> = leaders
            .map(|(node, leadership)| (node, leadership.term))
            .collect();
        // One that was deposed and has not noticed must not get anything committed either.
        let leader = random.maybe_of(&leaders).copied();
        let is_new = leader != active;
        let voter = leader.and_then(|(node, _)| cluster.voter(node));
        let (Some((node, term)), Some(voter)) = (leader, voter) else {
            sleep(POLL_INTERVAL).await;
            continue;
        };
        if is_new {
            active = None;
            if !matches!(timeout(REQUEST_TIMEOUT, voter.catch_up()).await, Ok(Ok(()))) {
                sleep(POLL_INTERVAL).await;
                continue;
            }
            let image = voter.image();
            cluster.truth.check_acked(node, &image, MetadataOffset::MAX);
            active = leader;
        } else if let Ok(order) = cluster.orders.try_acquire() {
            order.forget();
            sleep(random.duration(ms(0), pause_max)).await;
        } else {
            sleep(POLL_INTERVAL).await;
            continue;
        }
        number += 1;
        let (name, topic) = topic(number, &mut random);
        let decided = timeout(REQUEST_TIMEOUT, voter.decide(term, vec![topic.into()])).await;
        match decided {
            Ok(Ok(())) => {
                let offset = voter.image().offset();
                cluster.truth.note(
                    node,
                    &format_args!("acknowledges {name} by offset {offset}"),
                );
                cluster.truth.on_acked(name, offset);
            }
            Ok(Err(error)) => {
                cluster
                    .truth
                    .note(node, &format_args!("fails {name}: {error}"));
                active = None;
            }
            Err(_elapsed) => {
                cluster
                    .truth
                    .note(node, &format_args!("does not answer for {name}"));
                active = None;
            }
        }
    }
}

/// Names differ in length, and so do the entries.
fn topic(number: u64, random: &mut SimRandom) -> (String, v1::Topic) {
    let length = *random.of(&[1, 1, 1, 30, 200]);
    let name = format!("{number:0length$}");
    let id = Uuid::from_bytes((u128::from(number) + 1).to_be_bytes());
    let topic = v1::Topic {
        name: name.clone(),
        topic_id: id.as_bytes().to_vec().into(),
        ..v1::Topic::default()
    };
    (name, topic)
}
