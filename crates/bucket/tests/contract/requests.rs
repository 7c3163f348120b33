//! Tests of retries, timeouts, checksums and errors, each against a server of its own.
//!
//! The client has its own runtime and real sockets, so time cannot be paused. Short timeouts also shorten the backoff.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use std::{env, thread};

use bucket::Error;
use config::remote::{BucketConfig, BucketCredentials, BucketSecret};
use futures_util::future::{join, join_all};
use parking_lot::Mutex;

use crate::clouds::{gcs, open};
use crate::suite::{PART_BYTES, pattern};

const PIECE_BYTES: usize = 32 << 10;
const UPLOAD: &str = "<Result><UploadId>1</UploadId><ETag>1</ETag></Result>";

/// Starts a server that transfers one piece of a body for each `pause`, and returns its address.
fn serve(
    pause: Duration,
    respond: impl Fn(&str) -> (u16, String) + Send + Sync + 'static,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    socket2::SockRef::from(&listener)
        .set_recv_buffer_size(2 * PIECE_BYTES)
        .unwrap();
    let (address, respond) = (listener.local_addr().unwrap(), Arc::new(respond));
    thread::spawn(move || {
        for stream in listener.incoming() {
            let respond = Arc::clone(&respond);
            thread::spawn(move || exchange(&stream?, pause, &*respond));
        }
    });
    address.to_string()
}

#[expect(clippy::disallowed_methods, reason = "the pauses are the slow link")]
fn exchange(
    mut stream: &TcpStream,
    pause: Duration,
    respond: &impl Fn(&str) -> (u16, String),
) -> io::Result<()> {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while reader.read_line(&mut head)? > "\r\n".len() {}
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = reader.take(length.map_or(0, |length| length.parse().unwrap()));
    while io::copy(&mut (&mut body).take(PIECE_BYTES as u64), &mut io::sink())? > 0 {
        thread::sleep(pause);
    }
    let (status, body) = respond(&head);
    let headers = "connection: close\r\netag: 1\r\nlast-modified: Mon, 01 Jan 2024 00:00:00 GMT";
    let response = format!(
        "HTTP/1.1 {status} \r\n{headers}\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    for piece in response.as_bytes().chunks(PIECE_BYTES) {
        stream.write_all(piece)?;
        thread::sleep(pause);
    }
    Ok(())
}

fn gcs_at(address: &str) -> BucketConfig {
    BucketConfig {
        endpoint: Some(format!("http://{address}")),
        ..gcs("raudal")
    }
}

fn s3_at(address: &str, request_timeout: Duration) -> BucketConfig {
    BucketConfig {
        url: "s3://raudal".parse().unwrap(),
        credentials: BucketCredentials::S3AccessKey {
            id: BucketSecret::new("dummy"),
            secret: BucketSecret::new("dummy"),
            session_token: None,
        },
        request_timeout,
        ..gcs_at(address)
    }
}

pub(crate) async fn a_part_is_retried_for_longer_than_a_check() {
    static FAILURES_LEFT: AtomicUsize = AtomicUsize::new(4);
    let address = serve(Duration::ZERO, |head| {
        // The parts of the check, and the small last part of the segment.
        let is_small_part =
            head.contains("partNumber=") && !head.contains(&format!("length: {PART_BYTES}"));
        if is_small_part && FAILURES_LEFT.load(Ordering::Relaxed) > 0 {
            FAILURES_LEFT.fetch_sub(1, Ordering::Relaxed);
            return (503, "<Error><Code>SlowDown</Code></Error>".to_owned());
        }
        (200, UPLOAD.to_owned())
    });
    let bucket = open(&s3_at(&address, Duration::from_secs(3)));
    let mut writer = bucket.writer("segment");
    writer.write(pattern(PART_BYTES + 1)).await.unwrap();
    writer.finish().await.unwrap();
    assert_eq!(bucket.stats().put.requests, 8);

    FAILURES_LEFT.store(3, Ordering::Relaxed);
    let error = bucket.check("").await.remove(1).error.unwrap().to_string();
    assert!(
        error.ends_with("the server responded with 503 Service Unavailable: SlowDown"),
        "{error}"
    );
}

pub(crate) async fn slow_transfers_do_not_time_out_while_they_make_progress() {
    // Each transfer takes two seconds, and fits into the kernel's send buffer.
    const BYTES: usize = 64 * PIECE_BYTES;
    let address = serve(Duration::from_millis(32), |head| {
        (
            200,
            "x".repeat(if head.starts_with("GET") { BYTES } else { 0 }),
        )
    });
    let bucket = open(&s3_at(&address, Duration::from_secs(1)));
    let uploads = join_all((0..10).map(|_| bucket.put("a", pattern(BYTES))));
    let (uploads, download) = join(uploads, bucket.get("a")).await;
    assert_eq!(uploads, vec![Ok(()); 10]);
    assert_eq!(download.unwrap().len(), BYTES);
}

pub(crate) async fn an_upload_times_out_when_the_server_stops_reading() {
    let address = serve(Duration::from_secs(3600), |_| (200, String::new()));
    let bucket = open(&s3_at(&address, Duration::from_millis(200)));
    let outcome = bucket.put("a", pattern(2 << 20)).await;
    assert!(matches!(outcome, Err(Error::Timeout(_))), "{outcome:?}");
}

pub(crate) async fn uploads_carry_a_checksum() {
    static HEAD: Mutex<String> = Mutex::new(String::new());
    let address = serve(Duration::ZERO, |head| {
        head.clone_into(&mut HEAD.lock());
        (200, String::new())
    });
    let azure = BucketConfig {
        url: "az://raudal".parse().unwrap(),
        credentials: BucketCredentials::AzureAccountKey(BucketSecret::new("ZHVtbXk=")),
        ..gcs_at(&address)
    };
    let s3 = |path| s3_at(&format!("{address}{path}"), Duration::from_secs(30));
    let md5 = "content-md5: JfnnlDI7RTiF9RgfG2JNCw==";
    for (config, header) in [
        (gcs_at(&address), md5),
        (azure, md5),
        (s3(""), "x-amz-content-sha256: 15e2b0d3c33891ebb0f1ef60"),
        (
            s3("/s3.amazonaws.com"),
            "x-amz-checksum-crc64nvme: rosUhgp5mIg=",
        ),
    ] {
        open(&config).put("a", "123456789".into()).await.unwrap();
        let head = HEAD.lock();
        assert!(head.contains(header), "{head}");
    }
}

/// The error of a check that fails at its first step and names no permission.
async fn only_error(config: &BucketConfig) -> String {
    let mut steps = open(config).check("").await;
    assert_eq!(
        (steps.len(), steps[0].missing_permission),
        (1, None),
        "{steps:?}"
    );
    steps.remove(0).error.unwrap().to_string()
}

pub(crate) async fn check_names_the_access_scope_instead_of_a_permission() {
    let body = "<Error><Code>AccessDenied</Code><Details>Provided scope(s) are not authorized</Details></Error>";
    let error = only_error(&gcs_at(&serve(Duration::ZERO, |_| (403, body.to_owned())))).await;
    assert!(
        error.contains("are not authorized") && error.contains("access scope cloud-platform"),
        "{error}"
    );
}

pub(crate) async fn check_explains_a_failed_token_request() {
    let Ok(address) = env::var("TOKEN_SERVER") else {
        // Only the environment names the metadata servers, so the test continues in another process.
        let body = "Unable to generate access token for ya29.0123456789abcdef0123456789abcdef\nA binding is missing.";
        let address = serve(Duration::ZERO, |_| (403, body.to_owned()));
        let status = Command::new(env::current_exe().unwrap())
            .args(["--exact", "check_explains_a_failed_token_request"])
            .envs(
                ["TOKEN_SERVER", "GCE_METADATA_HOST", "GCE_METADATA_IP"]
                    .map(|name| (name, &address)),
            )
            .env("AWS_METADATA_ENDPOINT", format!("http://{address}"))
            .status();
        return assert!(status.unwrap().success());
    };
    for url in ["gs://raudal", "s3://raudal"] {
        let error = only_error(&BucketConfig {
            url: url.parse().unwrap(),
            credentials: BucketCredentials::Machine,
            ..gcs_at(&address)
        })
        .await;
        let expected = "the request for an access token failed: the server responded with 403 Forbidden: \
            Unable to generate access token for [hidden] A binding is missing.";
        assert!(error.contains(expected), "{error}");
        assert_eq!(error.contains("Workload Identity"), url.starts_with("gs"));
    }
}
