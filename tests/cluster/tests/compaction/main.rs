//! Writes the same histories to Raudal and Apache Kafka, and lets both compact them. A consumer must then read the
//! same records at the same offsets.
//!
//! Needs a JVM, the jars of Kafka 4.4 in the folder `KAFKA_LIBS`, and the `raudal` binary (`RAUDAL_BIN`, or beside
//! this program).
//!
//! There is no compaction while a history is written (`min.cleanable.dirty.ratio=1`), so that both servers compact it
//! in one pass, up to the record that closes the segment before it.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod history;
mod server;

use std::time::Duration;

use anyhow::Result;
use history::{History, Row};
use server::Server;

mod kafka_oracle {
    use super::{Server, compare};

    #[tokio::test]
    #[ignore = "needs KAFKA_LIBS"]
    async fn both_servers_leave_the_same_records_at_the_same_offsets() {
        let (raudal, kafka) = tokio::join!(Server::raudal(), Server::kafka());
        let servers = [raudal, kafka];
        let result = compare(&servers).await;
        result.unwrap_or_else(|error| panic!("{error:#}"));
    }
}

async fn compare(servers: &[Server; 2]) -> Result<()> {
    let seeds = [("plain", 1), ("deleting", 2), ("stamped", 3), ("late", 4)];
    for server in servers {
        server
            .create("plain", &[("cleanup.policy", "compact")])
            .await?;
        let both = [("cleanup.policy", "compact,delete"), ("retention.ms", "-1")];
        server.create("deleting", &both).await?;
        let stamped = [
            ("cleanup.policy", "compact"),
            ("message.timestamp.type", "LogAppendTime"),
        ];
        server.create("stamped", &stamped).await?;
        // The timestamps are years old: a check of retention before the change of policy would delete the records.
        let late = [("cleanup.policy", "delete"), ("retention.ms", "-1")];
        server.create("late", &late).await?;
    }
    for (topic, seed) in seeds {
        // Records without a key are accepted only while the topic is not compacted.
        let mut history = History::new(seed, topic == "late");
        for round in 0..2 {
            let batches = history.draw(40);
            for server in servers {
                server.stop_compaction(topic).await?;
                server.produce(topic, &batches).await?;
                // Longer than segment.ms, both in record timestamps and in real time.
                tokio::time::sleep(Duration::from_millis(60)).await;
                server.produce(topic, &[history.closing()]).await?;
                if topic == "late" {
                    server.set(topic, "cleanup.policy", "compact").await?;
                }
                server.start_compaction(topic).await?;
            }
            history.close();
            history.has_keyless = false;
            let expected = history.compact();
            for server in servers {
                server.wait_until_clean(topic, &expected).await?;
            }
            let [ours, theirs] = servers;
            let is_stamped = topic == "stamped";
            let what = format!("{topic}, round {round}");
            same(
                &ours.rows(topic).await?,
                &theirs.rows(topic).await?,
                is_stamped,
                &what,
            );
            same(&ours.rows(topic).await?, &expected, true, &what);
            if !is_stamped {
                let (ours, theirs) = (ours.places(topic).await?, theirs.places(topic).await?);
                assert_eq!(ours, theirs, "{what}: places by timestamp");
            }
            let batches = (ours.batches(topic).await?, theirs.batches(topic).await?);
            assert_eq!(batches.0, batches.1, "{what}: batches");
        }
        // Both servers still know the last sequence number of each producer.
        for again in history.last_of_producers() {
            let [ours, theirs] = servers;
            let answers = (
                ours.append(topic, &again).await?,
                theirs.append(topic, &again).await?,
            );
            assert_eq!(answers.0, answers.1, "{topic}: a retry");
            assert_eq!(answers.0.0, 0, "{topic}: a retry is recognised");
        }
    }
    Ok(())
}

fn same(left: &[Row], right: &[Row], without_time: bool, what: &str) {
    for (left, right) in left.iter().zip(right) {
        let mut left = left.clone();
        if without_time {
            left.timestamp = right.timestamp;
        }
        assert_eq!(&left, right, "{what}");
    }
    assert_eq!(left.len(), right.len(), "{what}");
}
