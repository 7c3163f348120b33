//! Load reports, rounds and queries of a running controller.

use balance::load::{BrokerLoadReport, LoadReportHeader};
use balance::model::DirectoryModel;
use balance::queries::{BalanceStatusQuery, HealRequest, UnpinRequest};
use balance::whatif::WhatIfQuery;
use metadata::v1::Cause;
use serde_json::{Value, json};
use tokio::time::timeout;
use types::{ErrorCode, NodeId};

use super::harness::{Single, TIMEOUT, create_topic_on, join, register, registration};

async fn query(single: &Single, subject: &str, body: Value) -> Result<Value, Option<ErrorCode>> {
    let json = body.to_string().into();
    let response = single
        .client
        .query_balancer(subject, json, Cause::default(), TIMEOUT);
    let response = response.await.map_err(|error| error.code())?;
    Ok(serde_json::from_slice(&response).unwrap())
}

/// Reports an empty disk, and returns whether the controller requests a full report.
async fn report(single: &Single, id: i32, sequence: u64) -> bool {
    let directory = DirectoryModel {
        id: registration(id, 1).log_dirs[0],
        capacity_bytes: 1 << 40,
        ..DirectoryModel::default()
    };
    let header = LoadReportHeader {
        broker: NodeId(id),
        broker_epoch: single.controller.image().broker(NodeId(id)).unwrap().epoch,
        is_disk_full: false,
        directories: vec![directory],
    };
    let report = BrokerLoadReport {
        header,
        sequence,
        begins_full: sequence == 1,
        is_last: true,
        ..BrokerLoadReport::default()
    };
    single
        .client
        .report_load(&report, TIMEOUT)
        .await
        .unwrap()
        .wants_full
}

#[tokio::test(start_paused = true)]
async fn a_heal_request_starts_a_move_that_the_status_and_the_metrics_show() {
    let single = Single::start().await;
    let _sessions = [join(&single.client, 1).await, join(&single.client, 2).await];
    register(&single.client, 3).await;
    create_topic_on(&single.client, "t", &[1, 3]).await;
    assert!(!report(&single, 1, 1).await && !report(&single, 2, 1).await);
    let heal = |id: i32| query(&single, HealRequest::SUBJECT, json!({ "brokers": [id] }));
    assert_eq!(heal(1).await, Err(Some(ErrorCode::InvalidRequest)));
    assert_eq!(heal(3).await, Ok(Value::Null));
    let mut offsets = single.controller.watch_offset();
    let started =
        offsets.wait_for(|_| single.controller.image().reassigning_partitions().count() == 1);
    timeout(TIMEOUT, started).await.unwrap().unwrap();

    let status = query(&single, BalanceStatusQuery::SUBJECT, json!({}))
        .await
        .unwrap();
    assert_eq!(status["moves"][0]["from"], json!([3]));
    assert_eq!(status["moves"][0]["to"], json!([2]));
    let (registry, mut page) = (metrics::MetricsRegistry::default(), String::new());
    registry.add(single.controller.metrics());
    registry.write(&mut page, &|_| true);
    for line in [
        "raudal_balance_moves 1\n",
        "raudal_balance_steps_total{goal=\"evacuation\"} 1\n",
        "raudal_balance_unmet_goals{goal=\"disk-space\"} 0\n",
    ] {
        assert!(page.contains(line), "{page}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_controller_requests_a_full_load_report() {
    let single = Single::start().await;
    register(&single.client, 1).await;
    assert!(!report(&single, 1, 1).await && !report(&single, 1, 2).await);
    let single = single.restart().await;
    single.client.describe_quorum(TIMEOUT).await.unwrap();
    assert!(report(&single, 1, 3).await);
}

#[tokio::test(start_paused = true)]
async fn query_balancer_forecasts_unpins_and_rejects_invalid_queries() {
    let single = Single::start().await;
    let _session = join(&single.client, 2).await;
    create_topic_on(&single.client, "t", &[2]).await;
    let lose = |target: &str| {
        query(
            &single,
            WhatIfQuery::SUBJECT,
            json!({ "kind": "lose", "targets": [target] }),
        )
    };
    let scenario = &lose("broker:2").await.unwrap()["scenarios"][0];
    assert_eq!(scenario["partitions"]["offline"]["names"], json!(["t-0"]));
    assert_eq!(scenario["quorum"]["aliveAfter"], 1);
    let invalid = Err(Some(ErrorCode::InvalidRequest));
    assert_eq!(lose("broker:9").await, invalid);
    assert_eq!(lose(&"é".repeat(100_000)).await, invalid);
    assert_eq!(query(&single, "unknown", json!({})).await, invalid);

    let unpin = |partitions: &[i32]| {
        let request = json!({ "topic": "t", "partitions": partitions, "validateOnly": false });
        query(&single, UnpinRequest::SUBJECT, request)
    };
    assert_eq!(
        unpin(&[0, 1]).await,
        Err(Some(ErrorCode::UnknownTopicOrPartition))
    );
    assert_eq!(unpin(&vec![0; 1 << 19]).await, invalid);
    assert_eq!(unpin(&[0, 0]).await, Ok(json!([0])));
    assert_eq!(unpin(&[0]).await, Ok(json!([])));
}
