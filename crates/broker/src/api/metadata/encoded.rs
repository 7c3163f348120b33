//! A `Metadata` response whose topics are encoded already.

use bytes::Bytes;
use protocol::messages::metadata::{MetadataResponse, MetadataResponseTopic};
use protocol::wire::{Part, Reader, Writer, array_len};
use protocol::{DecodeError, EncodeError, Message};

/// Since which version lengths are compact.
const FIRST_FLEXIBLE_VERSION: i16 = 9;

/// One topic of a response.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum MetadataTopicEntry {
    /// One that exists, in the version of the response.
    Listed(Bytes),
    /// One that does not, or is not shown.
    Refused(MetadataResponseTopic),
}

/// Encodes one topic by itself.
pub(super) fn encode(topic: &MetadataResponseTopic, version: i16) -> Result<Bytes, EncodeError> {
    let mut w = Writer::with_capacity(topic.encoded_len());
    w.set_flexible(version >= FIRST_FLEXIBLE_VERSION);
    w.shorten_arrays();
    topic.encode(&mut w, version)?;
    // The buffer is as large as any version needs, and this is kept.
    Ok(Bytes::copy_from_slice(&w.finish().to_bytes()))
}

impl Part for MetadataTopicEntry {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Part::decode(r, version).map(Self::Refused)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        match self {
            Self::Listed(bytes) => w.insert(bytes),
            Self::Refused(topic) => topic.encode(w, version)?,
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        match self {
            // Large ones are written by reference.
            Self::Listed(bytes) => bytes.len().min(1024),
            Self::Refused(topic) => topic.encoded_len(),
        }
    }
}

/// On the wire the same as a [`MetadataResponse`] with these topics; a test compares the two in every version.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct EncodedMetadataResponse {
    /// All but the topics.
    pub(super) cluster: MetadataResponse,
    pub(super) topics: Vec<MetadataTopicEntry>,
}

impl Message for EncodedMetadataResponse {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut cluster = MetadataResponse::decode(r, version)?;
        let topics = cluster
            .topics
            .drain(..)
            .map(MetadataTopicEntry::Refused)
            .collect();
        Ok(Self { cluster, topics })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        let cluster = &self.cluster;
        w.begin(
            "MetadataResponse",
            version,
            0..=13,
            version >= FIRST_FLEXIBLE_VERSION,
        )?;
        if version >= 3 {
            w.i32(cluster.throttle_time_ms);
        }
        w.array(&cluster.brokers, version)?;
        if version >= 2 {
            w.nullable_string(cluster.cluster_id.as_ref())?;
        }
        if version >= 1 {
            w.i32(cluster.controller_id);
        }
        w.array(&self.topics, version)?;
        if (8..=10).contains(&version) {
            w.i32(cluster.cluster_authorized_operations);
        }
        if version >= 13 {
            w.error_code(cluster.error_code);
        }
        w.no_tags();
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        self.cluster.encoded_len() + array_len(&self.topics)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.cluster.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.cluster.throttle_time_ms = ms;
    }
}
