//! The console's routes that redrive dead letters and delete offsets, checked with kcli.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;

use serde_json::{Value, json};

use super::group_types::{fields, produce, records, wait_for_value};
use super::redrive::{queue, reject};
use crate::cluster::Cluster;

const CONSOLE_PORT_OFFSET: u16 = 300;
const REDRIVE: &str = "POST /api/v1/groups/workers/redrive";

fn send(cluster: &Cluster, line: &str, body: &Value) -> TcpStream {
    let address = ("127.0.0.1", cluster.base_port() + CONSOLE_PORT_OFFSET);
    let mut stream = TcpStream::connect(address).expect("the node listens");
    let body = body.to_string();
    let head = "HTTP/1.0\r\nHost: localhost\r\nContent-Type: application/json";
    let request = format!(
        "{line} {head}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).expect("sent");
    stream
}

/// The status and the body of the response.
fn call(cluster: &Cluster, line: &str, body: &Value) -> (u16, Value) {
    let mut response = String::new();
    send(cluster, line, body)
        .read_to_string(&mut response)
        .expect("a response");
    let (head, body) = response.split_once("\r\n\r\n").expect("a body");
    let status = head
        .split(' ')
        .nth(1)
        .and_then(|status| status.parse().ok());
    (
        status.expect("a status"),
        serde_json::from_str(body).expect(&response),
    )
}

#[track_caller]
fn expect(status: u16, cluster: &Cluster, line: &str, body: &Value) -> Value {
    let (actual, response) = call(cluster, line, body);
    assert_eq!(actual, status, "{response}");
    response
}

pub(crate) fn the_console_redrives_and_deletes_offsets(binary: &Path) {
    let cluster = queue(binary);
    redrives_each_dead_letter_once(&cluster);
    deletes_the_offsets_of_one_topic(&cluster);
}

fn redrives_each_dead_letter_once(cluster: &Cluster) {
    const COUNT: usize = 400;
    let jobs = Vec::from_iter((0..COUNT).map(|index| json!({ "value": format!("job {index}") })));
    let other =
        json!({ "value": "x", "headers": [{ "key": "__dlq.errors.group", "value": "others" }] });
    produce(cluster, "dlq.jobs", &[other, json!({ "value": "stray" })]);
    produce(cluster, "jobs", &jobs);
    reject(cluster, COUNT);
    let values = || {
        fields(&records(cluster, "jobs"), &["value"])
            .as_array()
            .expect("a list")
            .clone()
    };
    let redrive = |body: Value| {
        let response = expect(200, cluster, REDRIVE, &body);
        let counts = fields(&response["partitions"], &["records", "kept"]);
        json!([
            counts,
            response["isComplete"],
            response["otherGroups"],
            response["withoutHeaders"]
        ])
    };
    assert_eq!(
        redrive(json!({ "dryRun": true })),
        json!([[[COUNT, 0]], true, ["others"], 1])
    );
    assert_eq!(cluster.kcli("group list -o name").ok().stdout, "workers\n");
    expect(400, cluster, REDRIVE, &json!({ "limit": 0 }));
    assert_eq!(
        redrive(json!({ "limit": 2 })),
        json!([[[2, 0]], false, ["others"], 1])
    );

    // The route has the user's permissions.
    for (resource, status) in [("group workers.redrive", 403), ("topic jobs", 200)] {
        let operation = if status == 403 { "read" } else { "write" };
        cluster
            .kcli(&format!("acl create ANONYMOUS describe {resource} --yes"))
            .ok();
        let acl = format!("ANONYMOUS {operation} {resource} --yes");
        let (actual, response) = call(cluster, REDRIVE, &json!({}));
        assert_eq!(actual, status, "{response}");
        assert!(
            response.to_string().contains("AUTHORIZATION_FAILED"),
            "{response}"
        );
        cluster.kcli(&format!("acl create {acl}")).ok();
    }
    cluster
        .kcli("acl create ANONYMOUS all topic jobs --yes")
        .ok();
    assert_eq!(values().len(), COUNT + 2);

    // The client disconnects once the request has begun to produce.
    let abandoned = send(cluster, REDRIVE, &json!({}));
    wait_for_value(&json!(true), || json!(values().len() > COUNT + 2));
    drop(abandoned);
    assert_eq!(redrive(json!({})), json!([[], true, [], 0]));
    assert_eq!(
        cluster
            .kcli("group redrive workers --yes -o json")
            .ok()
            .json(),
        json!([])
    );
    let values = values();
    assert_eq!(values[..COUNT], values[COUNT..]);
}

fn deletes_the_offsets_of_one_topic(cluster: &Cluster) {
    cluster.kcli("topic create kept dropped -p 2").ok();
    for (group, option) in [("readers", ""), ("mailers", "--share")] {
        let line =
            format!("group reset {group} {option} --topics kept --topics dropped --to start --yes");
        cluster.kcli(&line).ok();
        let delete = format!("DELETE /api/v1/groups/{group}/offsets?topic=dropped");
        let deleted = expect(200, cluster, &delete, &Value::Null);
        assert_eq!(
            fields(&deleted["partitions"], &["partition", "error"]),
            json!([[0, null], [1, null]])
        );
        let lag = cluster
            .kcli(&format!("group lag {group} -o json"))
            .ok()
            .json();
        assert_eq!(
            fields(&lag[0]["partitions"], &["topic"]),
            json!([["kept"], ["kept"]])
        );
        expect(404, cluster, &delete, &Value::Null);
        // One is not a share group, and the other has no dead-letter topic.
        expect(
            409,
            cluster,
            &format!("POST /api/v1/groups/{group}/redrive"),
            &json!({}),
        );
    }
}
