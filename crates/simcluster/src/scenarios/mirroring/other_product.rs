//! A relay that makes a single broker respond as other Kafka-compatible products do.

use std::sync::Arc;

use anyhow::{Context as _, Result};
use bytes::{Buf as _, Bytes};
use parking_lot::Mutex;
use protocol::frame::{self, RequestHeader};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResourceResult};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResourceResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use protocol::wire::Reader;
use protocol::{ApiKey, Message};
use simos::SimulatedHost;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use types::{ErrorCode, SCHEMAS_TOPIC};

use crate::cluster::BROKER_PORT;
use crate::workloads::client_process::ClientProcess;

const RELAY_HOST: SimulatedHost = SimulatedHost(210);
const BROKER_HOST: SimulatedHost = SimulatedHost(1);

/// How the source differs from Redpanda, whose configs and limits the relay always imitates.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ProductQuirks {
    pub(super) missing_apis: &'static [ApiKey],
    /// A config that is not reported.
    pub(super) hidden_key: &'static str,
    /// Whether config changes are acknowledged, and not applied.
    pub(super) ignores_changes: bool,
}

/// The setting with which the broker sends its clients to the relay.
pub(super) fn advertised_listener() -> String {
    format!(
        "advertised.listeners=PLAINTEXT://{}:{BROKER_PORT}",
        RELAY_HOST.address()
    )
}

/// The APIs of a connection are those that the quirks had when it was opened.
pub(super) fn spawn_relay(quirks: Arc<Mutex<ProductQuirks>>) -> ClientProcess {
    ClientProcess::spawn(RELAY_HOST, async move |_stop| {
        let listener = TcpListener::bind((RELAY_HOST.address(), BROKER_PORT)).await?;
        loop {
            tokio::spawn(relay(listener.accept().await?.0, Arc::clone(&quirks)));
        }
    })
}

async fn relay(mut client: TcpStream, quirks: Arc<Mutex<ProductQuirks>>) -> Result<()> {
    let mut broker = TcpStream::connect((BROKER_HOST.address(), BROKER_PORT)).await?;
    loop {
        let request = read_frame(&mut client).await?;
        let mut body = Reader::new(request.clone());
        let header = frame::decode_request_header(&mut body)
            .ok()
            .context("no header")?;
        let quirks = *quirks.lock();
        let response = if let Some(response) = intercept(&header, body, quirks)? {
            response
        } else {
            write_frame(&mut broker, &request).await?;
            rewrite(&header, read_frame(&mut broker).await?, quirks)?
        };
        write_frame(&mut client, &response).await?;
    }
}

/// The response to a config change that does not reach the broker.
fn intercept(
    header: &RequestHeader,
    mut body: Reader,
    quirks: ProductQuirks,
) -> Result<Option<Bytes>> {
    if header.api_key != ApiKey::IncrementalAlterConfigs {
        return Ok(None);
    }
    let request: IncrementalAlterConfigsRequest =
        frame::decode_request(&mut body, header.api_version)?;
    let resource = request.resources.first().context("no resource")?;
    let error_code = if &*resource.resource_name == SCHEMAS_TOPIC {
        ErrorCode::TopicAuthorizationFailed.to_wire()
    } else if resource
        .configs
        .iter()
        .any(|config| config.value.as_deref() == Some("0"))
    {
        ErrorCode::InvalidConfig.to_wire()
    } else if quirks.ignores_changes {
        0
    } else {
        return Ok(None);
    };
    let response = IncrementalAlterConfigsResponse {
        responses: vec![AlterConfigsResourceResponse {
            error_code,
            ..AlterConfigsResourceResponse::default()
        }],
        ..IncrementalAlterConfigsResponse::default()
    };
    encode(header, &response).map(Some)
}

fn rewrite(header: &RequestHeader, response: Bytes, quirks: ProductQuirks) -> Result<Bytes> {
    let version = header.api_version;
    if header.api_key == ApiKey::ApiVersions {
        let (_, mut response) = frame::decode_response::<ApiVersionsRequest>(response, version)?;
        let is_missing = |key| quirks.missing_apis.iter().any(|api| api.to_wire() == key);
        response.api_keys.retain(|api| !is_missing(api.api_key));
        for api in &mut response.api_keys {
            if api.api_key == ApiKey::ListGroups.to_wire() {
                api.max_version = 2;
            }
        }
        response.supported_features.clear();
        response.finalized_features.clear();
        return encode(header, &response);
    }
    if header.api_key != ApiKey::DescribeConfigs {
        return Ok(response);
    }
    let (_, mut response) = frame::decode_response::<DescribeConfigsRequest>(response, version)?;
    for result in &mut response.results {
        result
            .configs
            .retain(|config| &*config.name != quirks.hidden_key);
        for config in &mut result.configs {
            if &*config.name == "delete.retention.ms" {
                config.value = Some("-1".into());
            }
        }
        result.configs.push(DescribeConfigsResourceResult {
            name: "redpanda.remote.write".into(),
            value: Some("true".into()),
            config_source: 1,
            ..DescribeConfigsResourceResult::default()
        });
    }
    encode(header, &response)
}

/// Without the size.
fn encode(header: &RequestHeader, response: &impl Message) -> Result<Bytes> {
    let (id, key, version) = (header.correlation_id, header.api_key, header.api_version);
    let mut encoded = frame::encode_response(id, key, version, response)?;
    Ok(encoded.copy_to_bytes(encoded.remaining()).slice(4..))
}

async fn read_frame(socket: &mut TcpStream) -> Result<Bytes> {
    let mut frame = vec![0; socket.read_u32().await?.try_into()?];
    socket.read_exact(&mut frame).await?;
    Ok(frame.into())
}

async fn write_frame(socket: &mut TcpStream, frame: &[u8]) -> Result<()> {
    let size = u32::try_from(frame.len())?.to_be_bytes();
    Ok(socket.write_all(&[&size, frame].concat()).await?)
}
