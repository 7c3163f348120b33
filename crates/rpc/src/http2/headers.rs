//! The headers of a gRPC call, in HPACK (RFC 7541). They are written without compression, and parsed only as far as a
//! call needs.

use bytes::{BufMut as _, Bytes, BytesMut};
use tonic::Status;
use tonic::codegen::http::{HeaderMap, HeaderName, HeaderValue};

/// Largest field that is accepted from a peer, and largest number of fields in a block.
const FIELD_BYTES_MAX: usize = 8 << 10;
const FIELDS_MAX: usize = 64;

/// The calls that have a connection of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StreamingMethod {
    /// `Replicate` of `replication.proto`.
    Replicate,
    /// `Exchange` of `requests.proto`.
    Exchange,
}

impl StreamingMethod {
    const ALL: [Self; 2] = [Self::Replicate, Self::Exchange];

    /// The call that a client's headers open; `None` for any other call.
    pub(super) fn of(block: &[u8]) -> Option<Self> {
        let has = |path: &[u8]| block.windows(path.len()).any(|window| window == path);
        let mut all = Self::ALL.into_iter();
        all.find(|method| has(method.path()) || has(method.short_path()))
    }

    const fn path(self) -> &'static [u8] {
        match self {
            Self::Replicate => b"/raudal.replication.v1.Replication/Replicate",
            Self::Exchange => b"/raudal.requests.v1.Requests/Exchange",
        }
    }

    /// The path in the Huffman code of RFC 7541. A client writes the path of its first call either this way or in plain
    /// text, because the tables for shorter forms are still empty.
    const fn short_path(self) -> &'static [u8] {
        match self {
            Self::Replicate => &[
                0x62, 0xc1, 0xdb, 0x20, 0xe8, 0x5e, 0xc2, 0xd7, 0x41, 0x88, 0x34, 0x98, 0xf5, 0x2f,
                0xdc, 0x2b, 0xed, 0x2d, 0x74, 0x18, 0x83, 0x49, 0x8f, 0x53, 0x1b, 0x4b, 0x5d, 0x06,
                0x20, 0xd2, 0x5f,
            ],
            Self::Exchange => &[
                0x62, 0xc1, 0xdb, 0x20, 0xe8, 0x5e, 0xc2, 0xf6, 0xb4, 0xa8, 0x4a, 0x17, 0xee, 0x15,
                0xf6, 0x97, 0xb5, 0xa5, 0x42, 0x50, 0xc6, 0x0f, 0x24, 0x9c, 0x75, 0x4c, 0x5f,
            ],
        }
    }
}

/// Entries of HPACK's static table.
mod table {
    pub(super) const AUTHORITY: u8 = 1;
    pub(super) const POST: u8 = 3;
    pub(super) const PATH: u8 = 4;
    pub(super) const HTTP: u8 = 6;
    pub(super) const STATUS_200: u8 = 8;
}

/// Marks a field that is an entry of the table, with name and value.
const INDEXED: u8 = 0x80;

/// The headers of a call to the server at this `host:port`, by which a proxy on the way may find it.
pub(super) fn request(method: StreamingMethod, authority: &str) -> BytesMut {
    let mut out = BytesMut::new();
    out.put_u8(INDEXED | table::POST);
    out.put_u8(INDEXED | table::HTTP);
    out.put_u8(table::PATH);
    string(&mut out, method.path());
    out.put_u8(table::AUTHORITY);
    string(&mut out, authority.as_bytes());
    field(&mut out, "te", b"trailers");
    field(&mut out, "content-type", b"application/grpc");
    out
}

/// The headers of an answer.
pub(super) fn response() -> BytesMut {
    let mut out = BytesMut::new();
    out.put_u8(INDEXED | table::STATUS_200);
    field(&mut out, "content-type", b"application/grpc");
    out
}

/// The trailers of an answer, with the status of the call.
pub(super) fn trailers(status: &Status) -> BytesMut {
    let mut out = BytesMut::new();
    let mut headers = HeaderMap::new();
    if status.add_header(&mut headers).is_err() {
        headers.clear();
        headers.insert("grpc-status", HeaderValue::from(status.code() as i32));
    }
    for (name, value) in &headers {
        field(&mut out, name.as_str(), value.as_bytes());
    }
    out
}

/// Writes a field as plain text that the peer need not store in its table.
fn field(out: &mut BytesMut, name: &str, value: &[u8]) {
    out.put_u8(0);
    string(out, name.as_bytes());
    string(out, value);
}

fn string(out: &mut BytesMut, bytes: &[u8]) {
    integer(out, 7, bytes.len());
    out.put_slice(bytes);
}

/// Writes an integer into the last `bits` of a byte, and into the following bytes if it does not fit.
fn integer(out: &mut BytesMut, bits: u8, value: usize) {
    let max = (1_usize << bits) - 1;
    let Some(mut rest) = value.checked_sub(max) else {
        return out.put_uint(value as u64, 1);
    };
    out.put_uint(max as u64, 1);
    while rest >= 0x80 {
        out.put_uint((rest & 0x7f | 0x80) as u64, 1);
        rest >>= 7;
    }
    out.put_uint(rest as u64, 1);
}

/// The status in the headers or trailers of an answer; `None` if they have none. If another implementation has written
/// the status in Huffman code, it still ends the call, but its message is not decoded.
pub(super) fn ending(block: Bytes) -> Option<Status> {
    let mut headers = HeaderMap::new();
    let mut fields = Fields(block);
    for _ in 0..FIELDS_MAX {
        let Some((name, value)) = fields.next() else {
            break;
        };
        let name = name.and_then(|name| HeaderName::from_bytes(&name).ok());
        if let (Some(name), Some(value)) = (name, value) {
            headers.insert(name, HeaderValue::from_maybe_shared(value).ok()?);
        }
    }
    Status::from_header_map(&headers)
}

/// The fields of a block. Names and values that refer to a table or are compressed are `None`.
struct Fields(Bytes);

type Literal = Option<Bytes>;

impl Fields {
    fn next(&mut self) -> Option<(Literal, Literal)> {
        loop {
            let first = *self.0.first()?;
            match first {
                0x80.. => return self.integer(7).map(|_entry| (None, None)),
                0x40.. => return self.literal(6),
                // The size of the peer's table, which is not stored here.
                0x20.. => {
                    self.integer(5)?;
                }
                _ => return self.literal(4),
            }
        }
    }

    fn literal(&mut self, bits: u8) -> Option<(Literal, Literal)> {
        let name = match self.integer(bits)? {
            0 => self.string()?,
            _entry => None,
        };
        Some((name, self.string()?))
    }

    fn string(&mut self) -> Option<Literal> {
        let is_compressed = self.0.first()? & 0x80 != 0;
        let len = self.integer(7).filter(|len| *len <= FIELD_BYTES_MAX)?;
        if len > self.0.len() {
            return None;
        }
        let bytes = self.0.split_to(len);
        Some((!is_compressed).then_some(bytes))
    }

    fn integer(&mut self, bits: u8) -> Option<usize> {
        let max = (1_usize << bits) - 1;
        let mut value = usize::from(self.byte()?) & max;
        if value < max {
            return Some(value);
        }
        // Longer numbers are refused, because no length is that large.
        for shift in [0, 7, 14, 21] {
            let byte = usize::from(self.byte()?);
            value += (byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Some(value);
            }
        }
        None
    }

    fn byte(&mut self) -> Option<u8> {
        let byte = *self.0.first()?;
        bytes::Buf::advance(&mut self.0, 1);
        Some(byte)
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[test]
    fn a_status_survives_the_wire() {
        let long = "x".repeat(1000);
        for message in ["", "why not?", "ümläute\n", &long] {
            let status = Status::new(Code::FailedPrecondition, message);
            let read = ending(trailers(&status).freeze()).expect("an end");
            assert_eq!((read.code(), read.message()), (status.code(), message));
        }
        assert!(ending(response().freeze()).is_none(), "the call goes on");
    }

    #[test]
    fn only_calls_with_a_connection_of_their_own_are_recognised() {
        for method in StreamingMethod::ALL {
            assert_eq!(
                StreamingMethod::of(&request(method, "kafka-1:9092")),
                Some(method)
            );
        }
        assert_eq!(StreamingMethod::of(&response()), None);
    }

    #[test]
    fn damaged_trailers_never_panic() {
        let whole = trailers(&Status::new(Code::Internal, "why")).freeze();
        for len in 0..whole.len() {
            let _any = ending(whole.slice(..len));
        }
        for byte in 0..=u8::MAX {
            let _any = ending(vec![byte; 5000].into());
        }
    }
}
