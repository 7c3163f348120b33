//! Connections that open a call but never send a `Hello`.

use super::*;

/// An HTTP/2 frame on stream 1.
fn frame(kind: u8, payload: &[u8]) -> Vec<u8> {
    let len = u32::try_from(payload.len()).expect("short").to_be_bytes();
    [&len[1..], &[kind, 4, 0, 0, 0, 1], payload].concat()
}

/// What the server sends until it closes the connection.
async fn answer(connector: &PeerConnector, sent: &[u8]) -> Vec<u8> {
    let address = connector.address().expect("TCP");
    let mut socket = TcpStream::connect(address).await.expect("listening");
    socket.write_all(sent).await.expect("open");
    let mut answer = Vec::new();
    let answered = timeout(TIMEOUT, socket.read_to_end(&mut answer)).await;
    answered.expect("in time").expect("closed in order");
    answer
}

#[tokio::test]
async fn an_announced_large_message_ends_the_connection_before_it_comes() {
    let (connector, mut sessions) = tcp().await;
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    let headers = frame(1, b"/raudal.replication.v1.Replication/Replicate");
    let announced = frame(0, &[0, 0x07, 0xff, 0xff, 0xff]);
    let answer = answer(&connector, &[preface, headers, announced].concat()).await;
    let answer = String::from_utf8_lossy(&answer);
    let reason = "134217727%20bytes,%20more%20than%204096";
    assert!(answer.contains(reason), "{answer}");
    assert!(sessions.try_recv().is_err());
    let mut pair = pair(&connector, &mut sessions).await;
    exchange(&mut pair, 3, 100).await;
}
