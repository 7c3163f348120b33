//! The calls between brokers that Kafka does not have. `requests.proto` defines their messages.

use bytes::Bytes;
use prost::Message;

use super::model::InterBrokerRequest;
use crate::proto::requests::v1::{
    CleanOffsetRequest, CleanOffsetResponse, LeaderTransferRequest, LeaderTransferResponse,
    RepairFetchRequest, RepairFetchResponse, StrayLogsRequest, StrayLogsResponse,
};

/// Messages change by gaining fields, so there is only one version.
const VERSION: i16 = 0;

/// A request that shares the stream with Kafka's requests. A broker that does not know it fails only that call, with
/// [`NotServed`](super::InterBrokerError::NotServed).
pub trait PrivateRequest: Message + Default {
    /// A key that neither Kafka nor another call uses.
    const API_KEY: i16;
    /// The message of the response.
    type Response: Message + Default;

    /// Encodes the request for the stream.
    fn to_wire(&self) -> InterBrokerRequest {
        InterBrokerRequest {
            api_key: Self::API_KEY,
            version: VERSION,
            body: self.encode_to_vec().into(),
        }
    }

    /// Decodes a request with this API key. Returns `None` if it is malformed or has another version.
    fn from_wire(request: InterBrokerRequest) -> Option<Self> {
        (request.version == VERSION).then(|| Self::decode(request.body).ok())?
    }

    /// Encodes the body of a response.
    fn response_to_wire(response: &Self::Response) -> Bytes {
        response.encode_to_vec().into()
    }

    /// Decodes the body of a response. Returns `None` if it is malformed.
    fn response_from_wire(body: Bytes) -> Option<Self::Response> {
        Self::Response::decode(body).ok()
    }
}

impl PrivateRequest for RepairFetchRequest {
    const API_KEY: i16 = 32_100;
    type Response = RepairFetchResponse;
}

impl PrivateRequest for StrayLogsRequest {
    const API_KEY: i16 = 32_101;
    type Response = StrayLogsResponse;
}

impl PrivateRequest for CleanOffsetRequest {
    const API_KEY: i16 = 32_102;
    type Response = CleanOffsetResponse;
}

impl PrivateRequest for LeaderTransferRequest {
    const API_KEY: i16 = 32_103;
    type Response = LeaderTransferResponse;
}
