//! Records that are written and read while something is done to the cluster, and what came of them.

use client::{Address, Admin, Client, Config};
use testkit::{eventually, ok_if};
use testlab::check::check;
use testlab::history::HistoryRecorder;
use testlab::load::scan::scan;
use testlab::load::{LoadSpec, RunningLoad};
use tokio::runtime::Runtime;

use crate::cluster::Cluster;

const PARTITIONS: i32 = 3;

/// A producer and a reader of topic `t`.
pub(crate) struct Traffic {
    runtime: Runtime,
    load: RunningLoad,
    recorder: HistoryRecorder,
    bootstrap: Vec<Address>,
}

impl Traffic {
    /// Makes the topic, and returns when every partition has taken records.
    pub(crate) fn start(cluster: &Cluster) -> Self {
        cluster.kcli("topic create t -p 3 -r 3").ok();
        let ports = (cluster.base_port()..).take(3);
        let bootstrap: Vec<Address> = ports.map(|port| Address::new("127.0.0.1", port)).collect();
        let runtime = Runtime::new().expect("a runtime");
        let recorder = HistoryRecorder::new();
        let spec = LoadSpec {
            producer_count: 1,
            reader_count: 1,
            ..LoadSpec::new("t", PARTITIONS)
        };
        let load = runtime.block_on(async { RunningLoad::start(spec, &bootstrap, &recorder) });
        let traffic = Self {
            runtime,
            load,
            recorder,
            bootstrap,
        };
        traffic.goes_on();
        traffic
    }

    /// Waits until every partition has acknowledged a new record.
    pub(crate) fn goes_on(&self) {
        let since = self.recorder.now_ns();
        for tp in self.load.spec().tps() {
            eventually(testkit::TIMEOUT, || {
                let last_acked_ns = self.recorder.last_acked_ns(&tp);
                ok_if(last_acked_ns > Some(since), (&tp, last_acked_ns))
            });
        }
    }

    /// Reads everything back from every replica: nothing that was acknowledged is lost, doubled or out of order.
    pub(crate) fn ends_with_all_there(self) {
        self.goes_on();
        let spec = self.load.spec().clone();
        let found = self.runtime.block_on(async {
            self.load.finish().await.expect("no client has failed");
            let client = Client::connect(Config::new(self.bootstrap)).await;
            let admin = Admin::new(client.expect("a broker answers"));
            let read = scan(&admin, &spec, &self.recorder).await;
            read.expect("every replica can be read");
            check(&self.recorder.events())
        });
        let found: Vec<String> = found.iter().map(ToString::to_string).collect();
        assert!(found.is_empty(), "{found:#?}");
    }
}
