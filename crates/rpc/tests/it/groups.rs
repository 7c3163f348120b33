//! Copies groups over TCP, from a broker that returns invented records.

use std::sync::Arc;

use bytes::Bytes;
use rpc::groups::{
    Error, GroupMove, GroupMoveError, MovedGroupRecord, MovedGroupsSource, MovedRecordsFuture, ask,
    service,
};
use rpc::replication::IncarnationToken;
use rpc::transport::{IncomingConnections, PeerConnector, TransportConfig, serve};
use tokio::net::TcpListener;
use tonic::service::Routes;
use types::{TopicId, Uuid};

const ASKED: GroupMove = GroupMove {
    topic_id: TopicId(Uuid::ONE),
    former: 3,
    partition: 7,
};

fn token(byte: u8) -> IncarnationToken {
    IncarnationToken::of(Uuid::from_bytes([byte; 16]))
}

/// Returns `count` records with values of `value_bytes`.
struct Fixed {
    count: usize,
    value_bytes: usize,
}

impl Fixed {
    fn records(&self) -> Vec<MovedGroupRecord> {
        let record = |n: usize| {
            let value = vec![u8::try_from(n % 251).expect("small"); self.value_bytes];
            // Every third record is a tombstone, which must not become an empty value.
            let value = (!n.is_multiple_of(3)).then(|| Bytes::from(value));
            (Bytes::from(n.to_string()), value)
        };
        (0..self.count).map(record).collect()
    }
}

impl MovedGroupsSource for Fixed {
    fn moved(&self, shown: IncarnationToken, asked: GroupMove) -> MovedRecordsFuture {
        let records = self.records();
        Box::pin(async move {
            if shown != token(1) {
                return Err(GroupMoveError::NotAllowed);
            }
            match asked == ASKED {
                true => Ok(records),
                false => Err(GroupMoveError::NotNow("another broker leads".to_owned())),
            }
        })
    }
}

async fn start(giver: Fixed) -> PeerConnector {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("bound");
    let address = listener.local_addr().expect("bound").to_string();
    let routes = Routes::new(service(Arc::new(giver)));
    let config = TransportConfig::for_clients();
    let incoming = IncomingConnections::tcp(listener);
    tokio::spawn(async move { serve(routes, incoming, &config, std::future::pending()).await });
    PeerConnector::tcp(address)
}

#[tokio::test]
async fn all_records_come_in_their_order() {
    for (count, value_bytes) in [(0, 0), (1, 0), (1000, 10), (30, 300_000), (3, 3_000_000)] {
        let giver = Fixed { count, value_bytes };
        let records = giver.records();
        let connector = start(giver).await;
        let received = ask(&connector, token(1), ASKED).await.expect("given");
        assert!(
            received == records,
            "{count} records of {value_bytes} bytes"
        );
    }
}

#[tokio::test]
async fn only_a_broker_is_answered_and_only_by_the_leader() {
    let connector = start(Fixed {
        count: 1,
        value_bytes: 1,
    })
    .await;
    let refused = |reason: &str| Err(Error::Refused(reason.to_owned()));
    let stranger = ask(&connector, token(2), ASKED).await;
    assert_eq!(
        stranger,
        refused("the caller is not a broker of this cluster")
    );
    let elsewhere = GroupMove { former: 4, ..ASKED };
    assert_eq!(
        ask(&connector, token(1), elsewhere).await,
        refused("another broker leads")
    );
}
