//! Tonic's client as the caller, which may send what a `Caller` never would.

use rpc::proto::requests::v1::requests_client::RequestsClient;
use rpc::proto::requests::v1::{self as wire, CalleeMessage, CallerMessage, Failure};
use rpc::requests::{BODY_BYTES_MAX, IN_FLIGHT_MAX};

use super::*;

#[derive(Debug)]
struct Stream {
    sender: mpsc::Sender<CallerMessage>,
    answers: tonic::Streaming<CalleeMessage>,
}

impl Stream {
    async fn open(broker: &Broker, first: CallerMessage) -> Result<Self, Code> {
        let mut client = RequestsClient::new(broker.connector.channel(&TransportConfig::bulk()));
        let (sender, sent) = mpsc::channel(1);
        sender.send(first).await.expect("open");
        let called = soon(client.exchange(ReceiverStream::new(sent))).await;
        let answers = called.map_err(|status| status.code())?.into_inner();
        let mut stream = Self { sender, answers };
        assert!(stream.next().await?.welcome.is_some());
        Ok(stream)
    }

    async fn send(&self, requests: Vec<wire::Request>) {
        let message = CallerMessage {
            hello: None,
            requests,
        };
        // The stream may have ended, which `next` then says.
        let _ended = self.sender.send(message).await;
    }

    async fn next(&mut self) -> Result<CalleeMessage, Code> {
        let next = soon(self.answers.message()).await;
        next.map_err(|status| status.code())?.ok_or(Code::Ok)
    }
}

fn hello(broker_epoch: i64, dial_number: u64) -> CallerMessage {
    CallerMessage {
        hello: Some(wire::Hello {
            node_id: 1,
            broker_epoch,
            dial_number,
            token: Bytes::copy_from_slice(Uuid::ONE.as_bytes()),
        }),
        requests: Vec::new(),
    }
}

fn item(id: u64, api_key: impl Into<i32>, body: impl Into<Bytes>) -> wire::Request {
    wire::Request {
        id,
        api_key: api_key.into(),
        version: 0,
        body: body.into(),
    }
}

#[tokio::test(start_paused = true)]
async fn the_requests_of_one_message_are_answered_in_one_message() {
    let broker = Broker::new();
    let mut stream = Stream::open(&broker, hello(1, 1)).await.expect("welcome");
    let no_api = (1 << 16) + i32::from(ECHO);
    stream
        .send(vec![
            item(7, ECHO, "a"),
            item(8, no_api, "b"),
            item(9, ECHO, "c"),
        ])
        .await;
    let mut answers = stream.next().await.expect("answers").answers;
    answers.sort_by_key(|answer| answer.id);
    let answers: Vec<_> = answers
        .iter()
        .map(|it| (it.id, it.failure(), &it.body[..]))
        .collect();
    assert_eq!(
        answers,
        [
            (7, Failure::None, &b"a"[..]),
            (8, Failure::NotServed, b""),
            (9, Failure::None, b"c")
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn nothing_of_an_older_stream_is_handled_once_a_newer_one_is_accepted() {
    let mut broker = Broker::new();
    let mut older = Stream::open(&broker, hello(5, 8)).await.expect("welcome");
    for (broker_epoch, dial_number) in [(5, 9), (6, 0)] {
        older.send(vec![item(1, HELD, "in time")]).await;
        let (request, reply) = broker.next().await;
        assert_eq!(request.body, "in time");
        let newer = Stream::open(&broker, hello(broker_epoch, dial_number)).await;
        assert!(reply.is_closed(), "dropped before the welcome");
        older.send(vec![item(2, HELD, "late")]).await;
        assert_eq!(older.next().await, Err(Code::Aborted));
        older = newer.expect("welcome");
    }
    // The newest stream is remembered after its end.
    drop(older);
    sleep(Duration::from_secs(10)).await;
    for (broker_epoch, dial_number) in [(6, 0), (5, 99)] {
        let late = Stream::open(&broker, hello(broker_epoch, dial_number)).await;
        assert_eq!(late.err(), Some(Code::FailedPrecondition));
    }
    assert!(broker.held.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_stream_without_a_valid_hello_is_refused() {
    let broker = Broker::new();
    let with_token = |token: Vec<u8>| {
        let mut message = hello(1, 1);
        message.hello.as_mut().expect("a hello").token = token.into();
        message
    };
    let hasty = CallerMessage {
        requests: vec![item(1, HELD, "")],
        ..hello(1, 1)
    };
    for (first, code) in [
        (CallerMessage::default(), Code::InvalidArgument),
        (hasty, Code::InvalidArgument),
        (hello(-1, 1), Code::InvalidArgument),
        (with_token(vec![]), Code::FailedPrecondition),
        (with_token(vec![0; 17]), Code::FailedPrecondition),
        (with_token(vec![0; 5000]), Code::ResourceExhausted),
    ] {
        assert_eq!(Stream::open(&broker, first).await.err(), Some(code));
    }
    assert!(broker.held.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_message_beyond_the_limits_ends_the_stream() {
    let broker = Broker::new();
    let too_many = vec![item(0, ECHO, ""); IN_FLIGHT_MAX + 1];
    let too_large = vec![item(0, ECHO, vec![0; BODY_BYTES_MAX + (2 << 20)])];
    for (dial_number, requests, code) in [
        (1, too_many, Code::ResourceExhausted),
        (2, too_large, Code::OutOfRange),
    ] {
        let mut stream = Stream::open(&broker, hello(1, dial_number))
            .await
            .expect("welcome");
        stream.send(requests).await;
        assert_eq!(stream.next().await, Err(code));
    }
}
