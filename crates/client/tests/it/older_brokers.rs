//! Admin requests to brokers that respond as older versions of Kafka and other products do.

use client::admin::{AlterOp, Resource};
use client::{Address, Admin, Client, Config};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResourceResult, DescribeConfigsResponse,
    DescribeConfigsResult,
};
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsResponse;
use protocol::{ApiKey, frame};

use crate::fake::{Answer, listener, metadata, reply, serve, versions};

/// Connects to one broker that has these APIs, each in one version.
async fn connect(apis: &[(ApiKey, i16)], answer: impl Answer) -> Admin {
    let (listener, address) = listener().await;
    let all = [(ApiKey::ApiVersions, 3), (ApiKey::Metadata, 5)].iter();
    let all = Vec::from_iter(all.chain(apis).map(|&(key, only)| (key, only, only)));
    serve(listener, move |header, body| match header.api_key {
        ApiKey::ApiVersions => reply(header, &versions(&all)),
        ApiKey::Metadata => reply(header, &metadata(&[(1, address)], 1, 0)),
        _ => answer(header, body),
    });
    let bootstrap = Address::new(address.ip().to_string(), address.port());
    let client = Client::connect(Config::new(vec![bootstrap])).await;
    Admin::new(client.expect("connects"))
}

#[tokio::test]
async fn all_configs_are_requested_with_null_and_not_with_an_empty_list() {
    let admin = connect(&[(ApiKey::DescribeConfigs, 2)], |header, mut body| {
        let request: DescribeConfigsRequest = frame::decode_request(&mut body, 2).ok()?;
        let keys = request.resources.first()?.configuration_keys.clone();
        let keys = keys.unwrap_or_else(|| vec!["retention.ms".into()]);
        let configs = keys.into_iter().map(|name| DescribeConfigsResourceResult {
            name,
            ..DescribeConfigsResourceResult::default()
        });
        let response = DescribeConfigsResponse {
            results: vec![DescribeConfigsResult {
                resource_name: "t".into(),
                configs: configs.collect(),
                ..DescribeConfigsResult::default()
            }],
            ..DescribeConfigsResponse::default()
        };
        reply(header, &response)
    })
    .await;
    let described = admin.topic_configs(&["t".to_owned()], &[]).await;
    let (_name, entries) = described.expect("responds").remove(0);
    assert_eq!(entries.expect("has configs").len(), 1);
}

#[tokio::test]
async fn a_response_without_a_result_is_an_error() {
    let apis = [
        (ApiKey::DescribeConfigs, 2),
        (ApiKey::IncrementalAlterConfigs, 0),
    ];
    let admin = connect(&apis, |header, _body| match header.api_key {
        ApiKey::DescribeConfigs => reply(header, &DescribeConfigsResponse::default()),
        _ => reply(header, &IncrementalAlterConfigsResponse::default()),
    })
    .await;
    let (topic, change) = (Resource::topic("t"), [("k".to_owned(), AlterOp::Delete)]);
    admin
        .describe_configs(&topic, false)
        .await
        .expect_err("unknown");
    admin
        .alter_configs(&topic, &change, false)
        .await
        .expect_err("unknown");
    let described = admin.topic_configs(&["t".to_owned()], &[]).await;
    assert!(
        matches!(described.as_deref(), Ok([(_, Err(_))])),
        "{described:?}"
    );
}
