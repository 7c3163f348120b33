//! HTTP/2 frames (RFC 9113, section 4). Each has a header of nine bytes.

use bytes::{BufMut, BytesMut};

/// The first bytes of a client's connection.
pub(super) const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// Size of a frame's header.
pub(super) const HEADER_BYTES: usize = 9;
/// The largest frame that a peer accepts unless it has announced another size.
pub(super) const FRAME_BYTES_DEFAULT: usize = 16 << 10;
/// The size of the windows unless a peer has announced another one.
pub(super) const WINDOW_BYTES_DEFAULT: u32 = 65_535;
/// The only stream of a connection: the first one that a client may open.
pub(super) const STREAM: u32 = 1;
/// The stream id of frames that concern the whole connection.
pub(super) const CONNECTION: u32 = 0;

/// Types of frames.
pub(super) mod kind {
    pub(in super::super) const DATA: u8 = 0;
    pub(in super::super) const HEADERS: u8 = 1;
    pub(in super::super) const RST_STREAM: u8 = 3;
    pub(in super::super) const SETTINGS: u8 = 4;
    pub(in super::super) const PING: u8 = 6;
    pub(in super::super) const GOAWAY: u8 = 7;
    pub(in super::super) const WINDOW_UPDATE: u8 = 8;
    pub(in super::super) const CONTINUATION: u8 = 9;
}

/// Flags. Each is valid for certain types of frames.
pub(super) mod flag {
    pub(in super::super) const ACK: u8 = 1;
    pub(in super::super) const END_STREAM: u8 = 1;
    pub(in super::super) const END_HEADERS: u8 = 4;
    pub(in super::super) const PADDED: u8 = 8;
}

/// The settings that are sent or respected.
pub(super) mod setting {
    pub(in super::super) const HEADER_TABLE_SIZE: u16 = 1;
    pub(in super::super) const ENABLE_PUSH: u16 = 2;
    pub(in super::super) const MAX_CONCURRENT_STREAMS: u16 = 3;
    pub(in super::super) const INITIAL_WINDOW_SIZE: u16 = 4;
    pub(in super::super) const MAX_FRAME_SIZE: u16 = 5;
}

/// The header of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Http2FrameHeader {
    /// Length of the contents: 24 bits.
    pub(super) len: usize,
    pub(super) kind: u8,
    pub(super) flags: u8,
    pub(super) stream: u32,
}

impl Http2FrameHeader {
    pub(super) const fn new(len: usize, kind: u8, flags: u8, stream: u32) -> Self {
        Self {
            len,
            kind,
            flags,
            stream,
        }
    }

    /// Parses a header; `None` if there are too few bytes.
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let [a, b, c, kind, flags, d, e, f, g] = *bytes.first_chunk::<HEADER_BYTES>()?;
        Some(Self {
            len: u32::from_be_bytes([0, a, b, c]) as usize,
            kind,
            flags,
            // The first bit is reserved, and ignored.
            stream: u32::from_be_bytes([d & 0x7f, e, f, g]),
        })
    }

    pub(super) fn put(self, out: &mut BytesMut) {
        debug_assert!(self.len < 1 << 24, "24 bits");
        out.put_uint(self.len as u64, 3);
        out.put_u8(self.kind);
        out.put_u8(self.flags);
        out.put_u32(self.stream);
    }

    pub(super) const fn has(self, flag: u8) -> bool {
        self.flags & flag != 0
    }
}

/// Writes a frame with a short payload.
pub(super) fn put(out: &mut BytesMut, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    Http2FrameHeader::new(payload.len(), kind, flags, stream).put(out);
    out.put_slice(payload);
}

pub(super) fn put_settings(out: &mut BytesMut, settings: &[(u16, u32)]) {
    Http2FrameHeader::new(settings.len() * 6, kind::SETTINGS, 0, CONNECTION).put(out);
    for (name, value) in settings {
        out.put_u16(*name);
        out.put_u32(*value);
    }
}

/// The settings in a payload. An incomplete last one is ignored.
pub(super) fn settings(payload: &[u8]) -> impl Iterator<Item = (u16, u32)> + '_ {
    let (settings, _cut) = payload.as_chunks::<6>();
    settings.iter().map(|[a, b, c, d, e, f]| {
        let name = u16::from_be_bytes([*a, *b]);
        (name, u32::from_be_bytes([*c, *d, *e, *f]))
    })
}

/// The number in the payload of a `WINDOW_UPDATE` or `RST_STREAM` frame.
pub(super) fn number(payload: &[u8]) -> Option<u32> {
    payload.first_chunk().copied().map(u32::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_survives_the_wire() {
        let header = Http2FrameHeader::new((1 << 24) - 1, kind::DATA, flag::END_STREAM, STREAM);
        let mut out = BytesMut::new();
        header.put(&mut out);
        assert_eq!(out.len(), HEADER_BYTES);
        assert_eq!(Http2FrameHeader::parse(&out), Some(header));
        assert_eq!(Http2FrameHeader::parse(&out[1..]), None);
        out[5] |= 0x80;
        assert_eq!(
            Http2FrameHeader::parse(&out),
            Some(header),
            "a reserved bit"
        );
    }

    #[test]
    fn settings_survive_the_wire() {
        let ours = [(setting::INITIAL_WINDOW_SIZE, 1 << 30), (0xf000, 7)];
        let mut out = BytesMut::new();
        put_settings(&mut out, &ours);
        let payload = &out[HEADER_BYTES..];
        assert!(settings(payload).eq(ours));
        assert!(settings(&payload[..11]).eq([ours[0]]));
    }
}
