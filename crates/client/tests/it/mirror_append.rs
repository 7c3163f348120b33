//! `MirrorAppend` against a broker that does not know it.

use client::{Address, Client, Config, Error};

use crate::fake::{listener, metadata, reply, serve_all_versions};

#[tokio::test]
async fn a_broker_that_is_not_raudal_gets_no_mirror_append() {
    let (listener, address) = listener().await;
    let cluster = metadata(&[(1, address)], 1, 0);
    serve_all_versions(listener, move |header, _body| reply(header, &cluster));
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
