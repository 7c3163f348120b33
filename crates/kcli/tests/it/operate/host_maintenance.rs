//! `kcli broker maintenance --on-google-notice`, against a mock of Google Cloud's metadata server on loopback.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Stdio};
use std::sync::Arc;
use std::thread;

use parking_lot::Mutex;
use testkit::{eventually, ok_if};
use types::{Clock as _, SystemClock};

use super::load::Traffic;
use crate::cluster::Cluster;

/// The values of `maintenance-event` and `preempted`.
type Notices = [&'static str; 2];
const IDLE: Notices = ["NONE", "FALSE"];
const MIGRATION: Notices = ["MIGRATE_ON_HOST_MAINTENANCE", "FALSE"];
const PREEMPTION: Notices = ["NONE", "TRUE"];
/// The server responds with 503, as it may during a migration.
const UNAVAILABLE: Notices = ["", ""];

/// Returns the server's URL.
fn serve(notices: Arc<Mutex<Notices>>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("bound"));
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
            let has_flavor = head
                .iter()
                .any(|line| line.eq_ignore_ascii_case("Metadata-Flavor: Google"));
            let path = head.first().and_then(|line| line.split(' ').nth(1));
            let value =
                match path.and_then(|path| path.strip_prefix("/computeMetadata/v1/instance/")) {
                    Some("maintenance-event") if has_flavor => notices.lock()[0],
                    Some("preempted") if has_flavor => notices.lock()[1],
                    _ => "",
                };
            let status = if value.is_empty() { 503 } else { 200 };
            let response = format!("HTTP/1.0 {status} X\r\nMetadata-Flavor: Google\r\n\r\n{value}");
            drop(stream.write_all(response.as_bytes()));
        }
    });
    url
}

struct Watcher(Child);

impl Drop for Watcher {
    fn drop(&mut self) {
        drop((self.0.kill(), self.0.wait()));
    }
}

pub(super) fn a_broker_is_in_maintenance_while_google_announces_an_event_on_its_host(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    let traffic = Traffic::start(&cluster);
    let notices = Arc::new(Mutex::new(UNAVAILABLE));
    let line = format!(
        "broker maintenance 2 --on-google-notice {}",
        serve(Arc::clone(&notices))
    );
    let refused = cluster.kcli(&line).exits(1);
    assert!(
        refused.stderr.contains("HTTP status 503"),
        "{}",
        refused.stderr
    );
    cluster.kcli(&format!("{line} --dry-run")).exits(2);

    *notices.lock() = IDLE;
    let watcher = cluster.command(&line).stderr(Stdio::piped()).spawn();
    let mut watcher = Watcher(watcher.expect("kcli runs"));
    let stderr = BufReader::new(watcher.0.stderr.take().expect("piped"));
    let remarks = Arc::new(Mutex::new(String::new()));
    let written = Arc::clone(&remarks);
    thread::spawn(move || {
        stderr
            .lines()
            .map_while(Result::ok)
            .for_each(|line| written.lock().push_str(&line));
    });
    let announce = |values, expected: &str| {
        *notices.lock() = values;
        eventually(testkit::TIMEOUT, || {
            let text = remarks.lock().clone();
            ok_if(text.contains(expected), text)
        });
        remarks.lock().clear();
    };
    let wait_for_isrs = |count| {
        eventually(testkit::TIMEOUT, || {
            let topic = cluster.kcli("topic describe t -o json").json();
            let partitions = topic[0]["partitions"]
                .as_array()
                .expect("partitions")
                .iter();
            let isrs =
                partitions.map(|partition| partition["inSyncReplicas"].as_array().expect("an ISR"));
            let found = isrs.filter(|isr| isr.contains(&2.into())).count();
            ok_if(found == count, found)
        });
    };
    announce(IDLE, "watching");

    announce(MIGRATION, "broker 2 is in maintenance");
    wait_for_isrs(0);
    announce(UNAVAILABLE, "503 Service Unavailable; retrying");
    cluster.kcli("dev pause 2").ok();
    traffic.goes_on();
    cluster.kcli("dev resume 2").ok();
    announce(IDLE, "broker 2 has left maintenance");
    wait_for_isrs(3);

    // An operator's maintenance stays, whether it was set before the notice or during it.
    let wait_for_one_hour_left = || {
        eventually(testkit::TIMEOUT, || {
            let configs = cluster.kcli("broker config 2").stdout;
            let line = configs
                .lines()
                .find(|line| line.contains("maintenance.until.ms"));
            let end_ms = line.and_then(|line| line.split_whitespace().nth(1)?.parse::<i64>().ok());
            let left_ms = end_ms.map(|end_ms| end_ms - SystemClock::default().wall_ms());
            ok_if(left_ms.is_some_and(|ms| ms > 3_000_000), configs)
        });
    };
    announce(PREEMPTION, "broker 2 is in maintenance");
    cluster.kcli("broker maintenance 2 --for 1h").ok();
    wait_for_one_hour_left();
    announce(IDLE, "stays in the maintenance that an operator has set");
    announce(MIGRATION, "broker 2 is in maintenance");
    announce(IDLE, "stays in the maintenance that an operator has set");
    wait_for_one_hour_left();
    cluster.kcli("broker resume 2").ok();
    wait_for_isrs(3);
    traffic.ends_with_all_there();
}
