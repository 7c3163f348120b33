//! Detects from a client's first frames whether it calls a [`StreamingMethod`]. All other calls are
//! served by tonic, which gets the connection with its first bytes put back.

use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::call::{Http2Call, UNACCEPTED_BYTES_MAX};
use super::frame::{HEADER_BYTES, Http2FrameHeader, PREFACE, kind};
use super::headers::StreamingMethod;
use super::link::Http2Link;
use crate::transport::{RpcConnection, TransportConfig};

/// A client that sends nothing more may wait for the server's first frame, which tonic sends.
const DETECTION_MAX: Duration = Duration::from_secs(1);
/// No client sends more bytes before its first call.
const DETECTION_BYTES_MAX: usize = UNACCEPTED_BYTES_MAX;

/// The purpose of a connection.
pub(crate) enum DetectedConnection {
    /// The connection opens a call of this method, which has not been accepted or rejected yet.
    Own(StreamingMethod, Box<Http2Link>),
    /// The connection is for tonic.
    Other(RpcConnection),
}

/// Reads until the client's purpose is known.
pub(crate) async fn detect(
    mut connection: RpcConnection,
    config: &TransportConfig,
) -> DetectedConnection {
    let mut read = BytesMut::new();
    let reading = async {
        loop {
            match first_call(&read) {
                Some(answer) => return answer,
                None if read.len() > DETECTION_BYTES_MAX => return None,
                None => {}
            }
            if !matches!(connection.read_buf(&mut read).await, Ok(1..)) {
                return None;
            }
        }
    };
    if let Ok(Some(method)) = timeout(DETECTION_MAX, reading).await {
        read.advance(PREFACE.len());
        DetectedConnection::Own(
            method,
            Box::new(Http2Link::new(Http2Call::server(config), connection, read)),
        )
    } else {
        DetectedConnection::Other(connection.put_back(read.freeze()))
    }
}

/// The method of the first call, or `Some(None)` if it is for tonic; `None` while that is unknown.
fn first_call(read: &[u8]) -> Option<Option<StreamingMethod>> {
    let seen = read.len().min(PREFACE.len());
    if read[..seen] != PREFACE[..seen] {
        return Some(None);
    }
    let mut rest = read.get(PREFACE.len()..)?;
    loop {
        let header = Http2FrameHeader::parse(rest)?;
        if header.len > DETECTION_BYTES_MAX {
            return Some(None);
        }
        let (frame, behind) = rest.split_at_checked(HEADER_BYTES + header.len)?;
        match header.kind {
            kind::HEADERS => return Some(StreamingMethod::of(frame)),
            kind::DATA => return Some(None),
            _ => rest = behind,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replicate_call_is_recognised_as_soon_as_its_headers_have_arrived() {
        let mut call = Http2Call::client(
            StreamingMethod::Replicate,
            "kafka-1:9092",
            &TransportConfig::bulk(),
        );
        let frames = call.send_queue.frames();
        let all = frames.copy_to_bytes(frames.remaining());
        for len in 0..all.len() {
            assert_eq!(first_call(&all[..len]), None, "{len}");
        }
        assert_eq!(first_call(&all), Some(Some(StreamingMethod::Replicate)));
    }

    #[test]
    fn bytes_that_are_no_such_call_are_left_to_other_handlers() {
        assert_eq!(first_call(b"PRI * HTTP/1"), Some(None));
        let data = [PREFACE.as_slice(), &[0; HEADER_BYTES]].concat();
        assert_eq!(first_call(&data), Some(None));
        let huge = [PREFACE.as_slice(), &[0xff; HEADER_BYTES]].concat();
        assert_eq!(first_call(&huge), Some(None));
    }
}
