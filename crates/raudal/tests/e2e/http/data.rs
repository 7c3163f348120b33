//! Reads server-sent events, and sends the requests that tests of topics, records and groups share.

use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::support::Http;
use crate::support::TIMEOUT;

/// An open stream.
pub(super) struct Stream {
    body: Incoming,
    unread: Vec<u8>,
}

/// All events of one search.
#[derive(Debug, Default)]
pub(super) struct Page {
    pub(super) records: Vec<Value>,
    /// The last one.
    pub(super) progress: Value,
    pub(super) end: Value,
}

impl Stream {
    /// The name and the data of the next event; `None` at the end.
    pub(super) async fn next(&mut self) -> Option<(String, Value)> {
        loop {
            let Some(end) = self.unread.windows(2).position(|it| it == b"\n\n") else {
                let frame = timeout(TIMEOUT, self.body.frame())
                    .await
                    .expect("an event")?;
                self.unread
                    .extend(frame.expect("a frame").into_data().expect("data"));
                continue;
            };
            let event = String::from_utf8(self.unread.drain(..end + 2).collect()).expect("text");
            let field = |name| event.lines().find_map(|line| line.strip_prefix(name));
            if let (Some(name), Some(data)) = (field("event: "), field("data: ")) {
                return Some((name.to_owned(), serde_json::from_str(data).expect("JSON")));
            }
        }
    }

    /// The data of the next event with this name.
    pub(super) async fn next_of(&mut self, wanted: &str) -> Value {
        loop {
            match self.next().await {
                Some((name, data)) if name == wanted => return data,
                Some(_) => {}
                None => panic!("the stream has ended without {wanted}"),
            }
        }
    }
}

impl Page {
    /// The texts of the values.
    pub(super) fn values(&self) -> Vec<String> {
        let text = |it: &Value| it["value"]["text"].as_str().unwrap_or("null").to_owned();
        self.records.iter().map(text).collect()
    }

    pub(super) fn token(&self, which: &str) -> Option<&str> {
        self.end[which].as_str()
    }
}

impl Http {
    /// The JSON of an answer of the API that has this status; null without a body.
    pub(super) async fn expect(&self, status: u16, request: &str, body: Value) -> Value {
        let (method, path) = request.split_once(' ').expect("a method and a path");
        let body = Some(body).filter(|it| !it.is_null());
        let answer = self.send(method, &format!("/api/v1{path}"), body).await;
        assert_eq!(answer.status, status, "{request}: {}", answer.text());
        serde_json::from_slice(&answer.body).unwrap_or_default()
    }

    /// What the API tells at this path once it is as wanted, and no broker is too slow for it.
    pub(super) async fn told(&self, path: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        let path = format!("/api/v1{path}");
        let answer = self.until(&path, |it| it.status == 200 && is_wanted(&it.json()));
        answer.await.json()
    }

    /// Creates a topic, and waits until all its partitions are led.
    pub(super) async fn topic(&self, name: &str, partitions: i32, configs: Value) {
        let body = json!({ "name": name, "partitions": partitions, "configs": configs });
        self.expect(201, "POST /topics", body).await;
        self.told(&format!("/topics/{name}"), |it| it["records"] == 0)
            .await;
    }

    pub(super) async fn produce(&self, topic: &str, record: Value) -> Value {
        self.expect(200, &format!("POST /topics/{topic}/records"), record)
            .await
    }

    pub(super) async fn stream(&self, topic: &str, query: &str) -> Stream {
        let path = format!("/api/v1/topics/{topic}/records?{query}");
        let (head, body) = self.open("GET", &path, None).await.into_parts();
        assert_eq!(head.status, 200, "{query}: {:?}", body.collect().await);
        assert_eq!(head.headers["content-type"], "text/event-stream");
        let unread = Vec::new();
        Stream { body, unread }
    }

    pub(super) async fn search(&self, topic: &str, query: &str) -> Page {
        let (mut stream, mut page) = (self.stream(topic, query).await, Page::default());
        while let Some((name, data)) = stream.next().await {
            match name.as_str() {
                "record" => page.records.push(data),
                "progress" => page.progress = data,
                "end" => page.end = data,
                _ => panic!("{query}: {name} {data}"),
            }
        }
        page
    }

    /// The values of all pages, one after the other.
    pub(super) async fn all_pages(&self, topic: &str, from: &str, query: &str) -> Vec<String> {
        let (mut all, mut from) = (Vec::new(), Some(from.to_owned()));
        while let Some(here) = from {
            let page = self.search(topic, &format!("from={here}&{query}")).await;
            all.extend(page.values());
            from = page.token("next").map(str::to_owned);
        }
        all
    }
}

/// One field of each object in an array.
pub(super) fn column(rows: &Value, name: &str) -> Value {
    let rows = rows
        .as_array()
        .unwrap_or_else(|| panic!("no array: {rows}"));
    rows.iter().map(|row| row[name].clone()).collect()
}
