//! `MirrorAppend` against a broker that does not know it.

use std::sync::Arc;

use client::{Address, Client, Config, Error};
use protocol::ApiKey;

use crate::fake::{all_versions, listener, metadata, reply, serve};

#[tokio::test]
async fn a_broker_that_is_not_raudal_gets_no_mirror_append() {
    let (listener, address) = listener().await;
    let cluster = metadata(&[(1, address)], 1, 0);
    serve(
        listener,
        Arc::new(move |header, _body| match header.api_key {
            ApiKey::ApiVersions => reply(header, &all_versions()),
            _ => reply(header, &cluster),
        }),
    );
    let bootstrap = Address::new(address.ip().to_string(), address.port());
    let client = Client::connect(Config::new(vec![bootstrap]))
        .await
        .expect("connects");
    let result = client.mirror_append(1, Vec::new()).await;
    assert!(
        matches!(result, Err(Error::Unsupported { .. })),
        "{result:?}"
    );
}
