//! Sends schema registry requests through a broker that has the registry enabled.

use client::Admin;
use client::admin::AskError;
use serde::Deserialize;
use serde_json::{Value, json};
use types::ErrorCode;

use crate::context::CommandContext;
use crate::controllers;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;

const SUBJECT: &str = "registry";
const TIMEOUT_HINT: &str = "changes and compatibility checks need the controllers and the replicas of _schemas: see \
                            `kcli cluster health`";
const NO_SUBJECT: u16 = 40401;

/// A client of the schema registry on one broker.
#[derive(Debug)]
pub(super) struct SchemaRegistryClient {
    admin: Admin,
    node: i32,
}

#[derive(Debug, Deserialize)]
struct Reply {
    status: u16,
    body: Value,
}

impl SchemaRegistryClient {
    /// Finds a broker that answers for it.
    pub(super) async fn find(context: &CommandContext) -> Result<Self> {
        let (admin, mut failure) = (context.admin().await?, None);
        for node in admin.client().brokers_by_preference() {
            match admin
                .ask::<Reply>(node, SUBJECT, &json!({ "method": "GET" }))
                .await
            {
                Ok(_) => return Ok(Self { admin, node }),
                Err(AskError::Failed(error))
                    if error.code() == Some(ErrorCode::UnsupportedVersion) => {}
                Err(error) => failure = Some(CommandFailure::from(error)),
            }
        }
        Err(failure.unwrap_or_else(|| {
            CommandFailure::failed("no broker of this cluster has a schema registry")
                .hint("set schema.registry.listeners=HTTP://localhost:8081 in server.properties, and restart")
                .hint("to try it out: kcli dev start --registry")
        }))
    }

    pub(super) async fn get(&self, path: &[&str], flags: &[(&str, bool)]) -> Result<Value> {
        self.call("GET", path, flags, &Value::Null).await
    }

    /// The status and the body of the response to a `GET` request, whatever the status is.
    pub(super) async fn query(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> Result<(u16, Value)> {
        let call = json!({ "method": "GET", "path": path, "query": query });
        let reply: Reply = self.admin.ask(self.node, SUBJECT, &call).await?;
        Ok((reply.status, reply.body))
    }

    /// The body of the answer. `flags` are the parameters of the query.
    pub(super) async fn call(
        &self,
        method: &str,
        path: &[&str],
        flags: &[(&str, bool)],
        body: &Value,
    ) -> Result<Value> {
        let reply = self.send(method, path, flags, body).await?;
        let exit = match reply.status {
            ..300 => return Ok(reply.body),
            403 => ExitReason::Denied,
            _ if reply.body["error_code"] == 50002 => ExitReason::Unreachable,
            _ => ExitReason::Failed,
        };
        let failure = CommandFailure::new(exit, reply.body["message"].as_str().unwrap_or_default());
        match path {
            ["subjects", typed, ..] if reply.body["error_code"] == NO_SUBJECT => {
                let known = self
                    .send("GET", &["subjects"], &[], &Value::Null)
                    .await?
                    .body;
                let known = known
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(Value::as_str);
                Err(failure.hint_if(did_you_mean(typed, known)))
            }
            _ => Err(failure),
        }
    }

    async fn send(
        &self,
        method: &str,
        path: &[&str],
        flags: &[(&str, bool)],
        body: &Value,
    ) -> Result<Reply> {
        let query: Vec<_> = flags
            .iter()
            .map(|(name, is_set)| (name, is_set.to_string()))
            .collect();
        let call =
            json!({ "method": method, "path": path, "query": query, "body": body.to_string() });
        let reply = Box::pin(self.admin.ask(self.node, SUBJECT, &call));
        let reply = controllers::wait_for(&self.admin, reply).await;
        reply.map_err(|error| {
            let is_late = matches!(error, AskError::Failed(client::Error::TimedOut { .. }));
            let mut failure = CommandFailure::from(error);
            if is_late {
                failure.hints = vec![TIMEOUT_HINT.to_owned()];
            }
            failure
        })
    }
}
