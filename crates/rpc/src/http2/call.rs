//! One gRPC call without its socket: turns frames into messages, and answers frames of the protocol.

use std::time::Duration;

use bytes::{Buf as _, BytesMut};
use tonic::{Code, Status};

use super::frame::{self, CONNECTION, HEADER_BYTES, Http2FrameHeader, STREAM, flag, kind, setting};
use super::headers::{self, StreamingMethod};
use super::messages::GrpcMessageBuffer;
use super::send_queue::Http2SendQueue;
use super::slices::SliceQueue;
use crate::transport::TransportConfig;

/// Bytes that a client may send before its call is accepted: enough for a `Hello` and control frames.
pub(super) const UNACCEPTED_BYTES_MAX: usize = 4 << 10;
/// The largest frame other than DATA. Such frames are read as a whole.
const CONTROL_BYTES_MAX: usize = 16 << 10;
const PING_BYTES: usize = 8;
/// Smaller amounts of DATA are copied out of the read buffer, so that it can be reused at once.
const DATA_COPIED_MAX_BYTES: usize = 4 << 10;
/// The code of a stream that ended without an error.
const NO_ERROR: u32 = 0;
const CANCEL: u32 = 8;
/// Every connection has a single stream. Proxies are told so, and further streams are refused with this code.
const REFUSED_STREAM: u32 = 7;
/// How many answers may wait for a peer that does not read them. A normal peer asks for a few per minute.
const ANSWERS_MAX: usize = 1000;
const UNACCEPTED_ANSWERS_MAX: usize = 100;

/// The end of the call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// The client has opened the call.
    Client,
    /// The server answers it.
    Server,
}

/// A DATA frame that has not arrived completely.
#[derive(Clone, Copy, Debug)]
struct Data {
    left_bytes: usize,
    is_call_stream: bool,
    is_last: bool,
}

#[derive(Debug)]
pub(super) struct Http2Call {
    role: Role,
    /// Always true for the client. A server accepts few bytes before it has accepted the call.
    is_accepted: bool,
    pub(super) send_queue: Http2SendQueue,
    messages: GrpcMessageBuffer,
    data: Option<Data>,
    /// How much of its window the peer has used.
    used_window: usize,
    window_bytes: usize,
    frame_bytes_max: usize,
    message_bytes_max: usize,
    /// The replies to control frames that were queued since the send queue was last empty.
    answers_count: usize,
    /// Set when the peer sends nothing more, with the reason.
    end: Option<Result<(), Status>>,
}

impl Http2Call {
    /// Begins the connection and the call, to the server at this `host:port`.
    pub(super) fn client(
        method: StreamingMethod,
        authority: &str,
        config: &TransportConfig,
    ) -> Self {
        let mut call = Self::new(Role::Client, config);
        let block = headers::request(method, authority);
        call.send_queue
            .control(|out| put_headers(out, flag::END_HEADERS, &block));
        call
    }

    /// Begins the server's end of the connection.
    pub(super) fn server(config: &TransportConfig) -> Self {
        Self::new(Role::Server, config)
    }

    fn new(role: Role, config: &TransportConfig) -> Self {
        let mut send_queue = Http2SendQueue::default();
        send_queue.control(|out| {
            if role == Role::Client {
                out.extend_from_slice(frame::PREFACE);
            }
            put_settings(out, role, config);
        });
        let is_accepted = role == Role::Client;
        let messages = GrpcMessageBuffer::new(match is_accepted {
            true => config.message_bytes_max,
            false => UNACCEPTED_BYTES_MAX,
        });
        Self {
            role,
            is_accepted,
            send_queue,
            messages,
            data: None,
            used_window: 0,
            window_bytes: config.stream_window_bytes as usize,
            frame_bytes_max: config.frame_bytes_max as usize,
            message_bytes_max: config.message_bytes_max,
            answers_count: 0,
            end: None,
        }
    }

    /// Why the peer sends nothing more; `None` while the call is open.
    pub(super) const fn end(&self) -> Option<&Result<(), Status>> {
        self.end.as_ref()
    }

    /// Ends the call. Only the first reason is kept.
    pub(super) fn end_with(&mut self, end: Result<(), Status>) {
        self.end.get_or_insert(end);
    }

    /// The next complete message. `Ok(None)` if there is none yet, or the stream has ended.
    pub(super) fn take<T, E: Into<Status>>(
        &mut self,
        decode: impl FnOnce(&mut SliceQueue, usize) -> Result<T, E>,
    ) -> Result<Option<T>, Status> {
        let taken = self.messages.take(decode)?;
        // A message may be larger than the window. So the bytes of an incomplete message count as read.
        let kept = if taken.is_some() {
            self.messages.remaining()
        } else {
            0
        };
        self.give_window(kept);
        if taken.is_none() && matches!(self.end, Some(Ok(()))) && !self.messages.is_at_boundary() {
            return Err(Status::internal(
                "the stream ended in the middle of a message",
            ));
        }
        Ok(taken)
    }

    /// Lets the peer send as many bytes as were read. Called only for half a window or more, to keep these frames rare.
    fn give_window(&mut self, kept: usize) {
        let free = self.used_window.saturating_sub(kept);
        if free < self.window_bytes / 2 {
            return;
        }
        self.used_window -= free;
        let Ok(free) = u32::try_from(free) else {
            return;
        };
        self.send_queue.control(|out| {
            for stream in [CONNECTION, STREAM] {
                frame::put(out, kind::WINDOW_UPDATE, 0, stream, &free.to_be_bytes());
            }
        });
    }

    /// Whether the server has accepted the call.
    pub(super) const fn is_accepted(&self) -> bool {
        self.is_accepted
    }

    /// Lowers the limit for the messages that follow [`accept`](Self::accept).
    pub(super) fn limit_messages(&mut self, bytes_max: usize) {
        self.message_bytes_max = self.message_bytes_max.min(bytes_max);
    }

    /// Accepts the call. This is the server's first answer.
    pub(super) fn accept(&mut self) {
        self.is_accepted = true;
        self.messages.allow(self.message_bytes_max);
        let block = headers::response();
        self.send_queue
            .control(|out| put_headers(out, flag::END_HEADERS, &block));
    }

    /// Refuses the call. This is the server's only answer.
    pub(super) fn refuse(&mut self, status: &Status) {
        let mut block = headers::response();
        block.unsplit(headers::trailers(status));
        self.send_queue.finish(last_headers(&block));
    }

    /// Ends this side of the stream after everything else was sent. Only a server sends the status.
    pub(super) fn finish(&mut self, status: &Status) {
        let mut end = BytesMut::new();
        match self.role {
            Role::Client => {
                Http2FrameHeader::new(0, kind::DATA, flag::END_STREAM, STREAM).put(&mut end);
            }
            Role::Server => end = last_headers(&headers::trailers(status)),
        }
        self.send_queue.finish(end);
    }

    /// How long the peer may be silent before it is pinged. The server waits longer, because the client's ping is a
    /// sign of life too.
    pub(super) fn ping_after(&self, config: &TransportConfig) -> Duration {
        match self.role {
            Role::Client => config.keepalive_interval,
            Role::Server => config.keepalive_interval * 5 / 4,
        }
    }

    /// Sends a ping.
    pub(super) fn ping(&mut self) {
        self.send_queue
            .control(|out| frame::put(out, kind::PING, 0, CONNECTION, &[0; 8]));
    }

    /// Processes every complete frame, and DATA as far as it has arrived.
    ///
    /// # Errors
    /// The bytes are not valid HTTP/2, or use a feature that is not supported here.
    pub(super) fn on_bytes(&mut self, bytes: &mut BytesMut) -> Result<(), Status> {
        loop {
            if let Some(data) = self.data {
                self.on_data(data, bytes);
                if self.data.is_some() {
                    return Ok(());
                }
            }
            let Some(header) = Http2FrameHeader::parse(bytes) else {
                return Ok(());
            };
            if header.kind == kind::DATA {
                bytes.advance(HEADER_BYTES);
                self.begin_data(header)?;
                continue;
            }
            let len_max = match self.is_accepted {
                true => CONTROL_BYTES_MAX,
                false => UNACCEPTED_BYTES_MAX,
            };
            if header.len > len_max {
                return Err(Status::internal("a frame exceeds the maximum frame size"));
            }
            if bytes.len() < HEADER_BYTES + header.len {
                return Ok(());
            }
            let frame = bytes.split_to(HEADER_BYTES + header.len);
            self.on_frame(header, &frame[HEADER_BYTES..])?;
        }
    }

    fn begin_data(&mut self, header: Http2FrameHeader) -> Result<(), Status> {
        if header.len > self.frame_bytes_max || header.has(flag::PADDED) {
            return Err(Status::internal("unexpected DATA frame"));
        }
        let is_call_stream = header.stream == STREAM;
        if is_call_stream {
            self.used_window += header.len;
        }
        let window_bytes = match self.is_accepted {
            true => self.window_bytes,
            false => UNACCEPTED_BYTES_MAX,
        };
        if self.used_window > window_bytes {
            return Err(Status::resource_exhausted(
                "DATA exceeds the flow control window",
            ));
        }
        self.data = Some(Data {
            left_bytes: header.len,
            is_call_stream,
            is_last: is_call_stream && header.has(flag::END_STREAM),
        });
        Ok(())
    }

    fn on_data(&mut self, mut data: Data, bytes: &mut BytesMut) {
        let len = data.left_bytes.min(bytes.len());
        data.left_bytes -= len;
        if !data.is_call_stream {
            bytes.advance(len);
        } else if len <= DATA_COPIED_MAX_BYTES {
            self.messages.push_copied(&bytes[..len]);
            bytes.advance(len);
        } else {
            self.messages.push(bytes.split_to(len).freeze());
        }
        self.data = Some(data).filter(|data| data.left_bytes > 0);
        if self.data.is_none() && data.is_last {
            self.end_with(Ok(()));
        }
    }

    fn on_frame(&mut self, header: Http2FrameHeader, payload: &[u8]) -> Result<(), Status> {
        match header.kind {
            kind::SETTINGS if !header.has(flag::ACK) => return self.on_settings(payload),
            kind::PING if payload.len() != PING_BYTES => {
                return Err(Status::internal("a PING frame has an invalid size"));
            }
            kind::PING if !header.has(flag::ACK) => {
                return self.answer(kind::PING, flag::ACK, CONNECTION, payload);
            }
            kind::WINDOW_UPDATE if matches!(header.stream, CONNECTION | STREAM) => {
                let more = frame::number(payload).unwrap_or(0) & (u32::MAX >> 1);
                self.send_queue.on_window(header.stream == STREAM, more);
            }
            kind::RST_STREAM if header.stream == STREAM => {
                self.end_with(match frame::number(payload) {
                    Some(NO_ERROR | CANCEL) => Ok(()),
                    code => Err(reset("the peer has ended the stream", code)),
                });
            }
            kind::GOAWAY => match payload.get(4..).and_then(frame::number) {
                Some(NO_ERROR) => {}
                code => self.end_with(Err(reset("the peer is closing the connection", code))),
            },
            kind::HEADERS => return self.on_headers(header, payload),
            kind::CONTINUATION => {
                return Err(Status::internal("fragmented headers are not supported"));
            }
            // Frames that are unknown or not needed.
            _ => {}
        }
        Ok(())
    }

    /// Sends an answer that the protocol requires.
    ///
    /// # Errors
    /// The peer requests answers without reading them, which would need more and more memory.
    fn answer(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Result<(), Status> {
        if !self.send_queue.frames().has_remaining() {
            self.answers_count = 0;
        }
        self.answers_count += 1;
        let answers_max = match self.is_accepted {
            true => ANSWERS_MAX,
            false => UNACCEPTED_ANSWERS_MAX,
        };
        if self.answers_count > answers_max {
            let reason = "the peer is not reading the responses that it requests";
            return Err(Status::resource_exhausted(reason));
        }
        self.send_queue
            .control(|out| frame::put(out, kind, flags, stream, payload));
        Ok(())
    }

    fn on_settings(&mut self, payload: &[u8]) -> Result<(), Status> {
        for (name, value) in frame::settings(payload) {
            match name {
                setting::INITIAL_WINDOW_SIZE => self.send_queue.on_initial_window(value),
                setting::MAX_FRAME_SIZE => self.send_queue.on_frame_bytes_max(value),
                _ => {}
            }
        }
        self.answer(kind::SETTINGS, flag::ACK, CONNECTION, &[])
    }

    fn on_headers(&mut self, header: Http2FrameHeader, payload: &[u8]) -> Result<(), Status> {
        if !header.has(flag::END_HEADERS) {
            return Err(Status::internal("fragmented headers are not supported"));
        }
        if header.stream != STREAM {
            let reason = REFUSED_STREAM.to_be_bytes();
            return self.answer(kind::RST_STREAM, 0, header.stream, &reason);
        }
        let status = match self.role {
            Role::Client => headers::ending(payload.to_vec().into()),
            Role::Server => None,
        };
        match status {
            Some(status) if status.code() != Code::Ok => self.end_with(Err(status)),
            _ if header.has(flag::END_STREAM) => self.end_with(Ok(())),
            _ => {}
        }
        Ok(())
    }
}

fn reset(what: &str, code: Option<u32>) -> Status {
    let code = code.map_or_else(|| "no code".to_owned(), |code| format!("code {code}"));
    Status::unavailable(format!("{what}: {code}"))
}

fn put_settings(out: &mut BytesMut, role: Role, config: &TransportConfig) {
    let settings = [
        (setting::INITIAL_WINDOW_SIZE, config.stream_window_bytes),
        (setting::MAX_FRAME_SIZE, config.frame_bytes_max),
        // The peer must not refer to earlier headers, because none are stored here.
        (setting::HEADER_TABLE_SIZE, 0),
        match role {
            Role::Client => (setting::ENABLE_PUSH, 0),
            // Without it, a proxy would put the streams of several leaders on one connection.
            Role::Server => (setting::MAX_CONCURRENT_STREAMS, 1),
        },
    ];
    frame::put_settings(out, &settings);
    let more = config.connection_window_bytes - frame::WINDOW_BYTES_DEFAULT;
    let more = more.to_be_bytes();
    frame::put(out, kind::WINDOW_UPDATE, 0, CONNECTION, &more);
}

fn put_headers(out: &mut BytesMut, flags: u8, block: &[u8]) {
    frame::put(out, kind::HEADERS, flags, STREAM, block);
}

fn last_headers(block: &[u8]) -> BytesMut {
    let mut out = BytesMut::new();
    put_headers(&mut out, flag::END_HEADERS | flag::END_STREAM, block);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_that_requests_answers_without_reading_them_is_disconnected() {
        let mut call = Http2Call::server(&TransportConfig::bulk());
        call.accept();
        let ping = || {
            let mut bytes = BytesMut::new();
            frame::put(&mut bytes, kind::PING, 0, CONNECTION, &[7; 8]);
            bytes
        };
        for _ in 0..ANSWERS_MAX {
            call.on_bytes(&mut ping()).expect("an answer");
        }
        let refused = call.on_bytes(&mut ping()).expect_err("enough");
        assert_eq!(refused.code(), Code::ResourceExhausted);
        let frames = call.send_queue.frames();
        assert!(frames.remaining() < 20 * ANSWERS_MAX);
        frames.advance(frames.remaining());
        call.on_bytes(&mut ping()).expect("it has listened");
    }

    #[test]
    fn a_proxy_learns_that_there_is_one_stream_and_where_it_goes() {
        let first = |mut call: Http2Call| {
            let frames = call.send_queue.frames();
            frames.copy_to_bytes(frames.remaining())
        };
        let config = TransportConfig::bulk();
        let server = first(Http2Call::server(&config));
        let header = Http2FrameHeader::parse(&server).expect("a frame");
        assert_eq!(header.kind, kind::SETTINGS);
        let mut settings = frame::settings(&server[HEADER_BYTES..][..header.len]);
        assert!(settings.any(|it| it == (setting::MAX_CONCURRENT_STREAMS, 1)));
        let client = first(Http2Call::client(
            StreamingMethod::Replicate,
            "kafka-2:9094",
            &config,
        ));
        assert!(client.windows(12).any(|it| it == b"kafka-2:9094"));
    }

    /// Receives the header of a frame of `len` bytes without its contents.
    fn announce(call: &mut Http2Call, kind: u8, len: usize) -> Result<(), Code> {
        let mut bytes = BytesMut::new();
        Http2FrameHeader::new(len, kind, 0, STREAM).put(&mut bytes);
        call.on_bytes(&mut bytes).map_err(|status| status.code())
    }

    #[test]
    fn little_memory_is_used_for_a_client_before_its_call_is_accepted() {
        let server = || Http2Call::server(&TransportConfig::bulk());
        let data = |call: &mut Http2Call, len| announce(call, kind::DATA, len);
        assert_eq!(data(&mut server(), UNACCEPTED_BYTES_MAX), Ok(()));
        let refused = data(&mut server(), UNACCEPTED_BYTES_MAX + 1);
        assert_eq!(refused, Err(Code::ResourceExhausted));
        let refused = announce(&mut server(), kind::HEADERS, UNACCEPTED_BYTES_MAX + 1);
        assert_eq!(refused, Err(Code::Internal));

        let mut message = BytesMut::new();
        Http2FrameHeader::new(5, kind::DATA, 0, STREAM).put(&mut message);
        message.extend_from_slice(&[0, 0, 0, 0x20, 0]);
        let take = |call: &mut Http2Call| {
            call.on_bytes(&mut message.clone()).expect("short");
            let taken = call.take(|bytes, len| Ok::<_, Status>(bytes.copy_to_bytes(len)));
            taken.map_err(|status| status.code())
        };
        assert_eq!(take(&mut server()), Err(Code::OutOfRange));
        let mut accepted = server();
        accepted.accept();
        assert_eq!(take(&mut accepted), Ok(None));
        assert_eq!(data(&mut accepted, 1 << 20), Ok(()));
    }

    #[test]
    fn a_ping_of_another_size_is_not_answered() {
        let mut call = Http2Call::client(
            StreamingMethod::Replicate,
            "kafka-1:9092",
            &TransportConfig::bulk(),
        );
        let mut bytes = BytesMut::new();
        frame::put(&mut bytes, kind::PING, 0, CONNECTION, &[7; 4000]);
        assert!(call.on_bytes(&mut bytes).is_err());
    }
}
