//! A mirror uses the positions and checkpoints that a released version has stored.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use config::Properties;
use config::providers::ProviderEnvironment;
use lab::ports::ReservedPort;
use mirror::FlowNoticeListener;
use mirror::failover::{FailoverRequest, fail_over};
use mirror::settings::{FlowConfig, MirrorSettings};
use testkit::{eventually_async, ok_if};
use tokio_util::sync::CancellationToken;
use types::TopicPartition;

use super::{configure_bucket, read, start, unpack};
use crate::support::TIMEOUT;

struct EmptyEnvironment;

impl ProviderEnvironment for EmptyEnvironment {
    fn variable(&self, _name: &str) -> Option<String> {
        None
    }

    fn file(&self, _path: &Path) -> Result<Vec<u8>, String> {
        Err("there are no files".to_owned())
    }

    fn real_path(&self, _path: &Path) -> Option<PathBuf> {
        None
    }
}

fn flow_between(source_port: u16, target_port: u16) -> FlowConfig {
    let text = format!(
        "raudal.mirror.clusters=A,B\n\
         raudal.mirror.A.bootstrap.servers=127.0.0.1:{source_port}\n\
         raudal.mirror.B.bootstrap.servers=127.0.0.1:{target_port}\n\
         raudal.mirror.A->B.enabled=true\n"
    );
    let properties = Properties::parse(&text).expect("properties");
    let settings = MirrorSettings::of_node(&properties, &EmptyEnvironment).expect("valid keys");
    let mut flows = settings.expect("a mirror").flows.into_iter();
    flows.find(|flow| flow.is_enabled).expect("a flow")
}

/// The source has orders 5 to 11, and the target has copies of the first five.
#[tokio::test]
async fn a_mirror_resumes_at_the_position_of_version_0_4_0() {
    let dir = unpack("0.4.0");
    configure_bucket(&dir);
    let (source, _) = start(&dir.path().join("source")).await;
    let (target, admin) = start(dir.path()).await;

    // With the copies, a mirror that ignored its position could recover it by comparing the logs.
    let ends = [(TopicPartition::new("A.orders", 0), 5)];
    let deleted = admin.delete_records(&ends).await.expect("a response");
    assert!(deleted.values().all(Result::is_ok), "{deleted:?}");

    let flow = flow_between(source.port(), target.port());
    let listener: FlowNoticeListener = Arc::new(|notice| eprintln!("{notice:?}"));
    let running = Box::pin(mirror::flow::run(flow, listener, CancellationToken::new()));
    let copied = Box::pin(eventually_async(TIMEOUT, async || {
        let copies = read(&admin, "A.orders", 0).await;
        ok_if(copies.len() >= 2, copies)
    }));
    tokio::select! {
        () = running => panic!("the flow has ended"),
        copies = copied => assert_eq!(copies, ["5 =order-10", "6 =order-11"]),
    }
}

/// The source is down, so only the checkpoint has the group's offset.
#[tokio::test]
async fn a_group_fails_over_to_the_checkpoint_of_version_0_4_0() {
    let dir = unpack("0.4.0");
    configure_bucket(&dir);
    let (target, _) = start(dir.path()).await;
    let source_port = ReservedPort::reserve();

    let flow = flow_between(source_port.number(), target.port());
    let request = FailoverRequest {
        flow: &flow,
        back: None,
        groups: None,
        is_dry_run: false,
    };
    let outcome = Box::pin(fail_over(&request)).await.expect("an outcome");
    let offsets = outcome.groups["billing"].as_ref().expect("offsets");
    let offsets = offsets
        .iter()
        .map(|moved| (moved.partition.clone(), moved.from, moved.to));
    let expected = (TopicPartition::new("A.orders", 0), 8, 3);
    assert_eq!(Vec::from_iter(offsets), [expected]);
}
