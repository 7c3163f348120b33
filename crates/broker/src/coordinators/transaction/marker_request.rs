//! `WriteTxnMarkers` between brokers: Kafka's body, followed by an `int32` leader epoch for each partition.

use protocol::messages::write_txn_markers::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use protocol::wire::{Reader, Writer};
use protocol::{ApiKey, DecodeError, EncodeError, Message, Request};
use types::LeaderEpoch;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct InterBrokerMarkersRequest {
    pub(crate) body: WriteTxnMarkersRequest,
    /// The epochs in the coordinator's metadata, in the order of the body's partitions.
    pub(crate) leader_epochs: Vec<LeaderEpoch>,
}

impl Message for InterBrokerMarkersRequest {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let body = WriteTxnMarkersRequest::decode(r, version)?;
        let mut leader_epochs = Vec::new();
        while r.remaining() > 0 {
            leader_epochs.push(LeaderEpoch(r.i32()?));
        }
        Ok(Self {
            body,
            leader_epochs,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.body.encode(w, version)?;
        for epoch in &self.leader_epochs {
            w.i32(epoch.0);
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        self.body.encoded_len() + size_of::<i32>() * self.leader_epochs.len()
    }
}

impl Request for InterBrokerMarkersRequest {
    const KEY: ApiKey = ApiKey::WriteTxnMarkers;
    type Response = WriteTxnMarkersResponse;
}

#[cfg(test)]
mod tests {
    use protocol::frame::{decode_body, encode_body};
    use protocol::messages::write_txn_markers::WritableTxnMarker;

    use super::*;

    #[test]
    fn a_marker_request_keeps_its_leader_epochs() {
        let mut request = InterBrokerMarkersRequest::default();
        request.body.markers.push(WritableTxnMarker::default());
        request.leader_epochs = vec![LeaderEpoch(3), LeaderEpoch(7)];
        let extended = encode_body(&request, 2).expect("encoded");
        assert_eq!(decode_body(extended, 2), Ok(request.clone()));
    }
}
