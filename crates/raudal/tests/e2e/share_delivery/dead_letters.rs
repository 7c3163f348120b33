//! Dead letters for offsets that no longer have a record.

use super::member::{GROUP, RELEASE, TOPIC, append, await_records, configure, eventually};
use super::{DEAD_LETTERS, Queue, headers, keyed, now_ms};

#[test]
fn offsets_that_compaction_has_removed_get_no_dead_letters() {
    let overrides = [
        "log.cleaner.backoff.ms=50",
        "errors.deadletterqueue.auto.create.topics.enable=true",
    ];
    let queue = Queue::with_overrides(&DEAD_LETTERS[..2], &overrides);
    let client = &queue.client;
    let compacted = [
        ("cleanup.policy", "compact"),
        ("segment.ms", "1000"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    configure(client, TOPIC, "jobs", &compacted);
    configure(client, GROUP, "g", &[("share.delivery.count.limit", "2")]);
    assert_eq!(
        append(
            client,
            keyed(&["x", "y", "y", "y"], now_ms() - 60_000),
            None
        ),
        0
    );
    assert_eq!(append(client, keyed(&["z"], now_ms()), None), 0);
    eventually(|| (await_records(client, "jobs", 2)[1].1.offset_delta == 3).then_some(()));
    let (mut member, mut released) = (queue.member("a"), 0);
    while released < 2 * 5 {
        for (first, last, _) in member.take(10) {
            member.acknowledge(first, last, RELEASE);
            released += last - first + 1;
        }
    }
    let letters = await_records(client, "dlq.jobs", 3);
    let offsets: Vec<_> = letters
        .iter()
        .map(|(_, letter)| headers(letter).remove(3))
        .collect();
    assert_eq!(
        offsets,
        [0, 3, 4].map(|offset| format!("__dlq.errors.offset={offset}"))
    );
}
