//! Runs kubectl in one context and namespace.

use std::time::Duration;

use clap::Args;
use serde::de::DeserializeOwned;

use crate::failure::{CommandFailure, Result};
use crate::machines::remote_command::shown;
use crate::machines::run;

/// The timeout for one call. `--request-timeout` is not used, because it disables kubectl's in-cluster configuration.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// The options of `--method kubectl`.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct KubectlArgs {
    /// The pods' namespace (kubectl) [default: the one in the nodes' advertised names, or else the context's]
    #[arg(long, value_name = "NAME")]
    pub(crate) namespace: Option<String>,
    /// The kubeconfig context (kubectl) [default: the current context]
    #[arg(long, value_name = "NAME")]
    pub(crate) context: Option<String>,
    /// The pod name (kubectl), in which {id} is substituted [default: found by the Helm chart's labels]
    #[arg(long, value_name = "NAME")]
    pub(crate) pod: Option<String>,
}

/// The context and namespace of calls. `None` leaves the choice to kubectl.
#[derive(Debug, Clone)]
pub(super) struct KubectlScope {
    pub(super) context: Option<String>,
    pub(super) namespace: Option<String>,
}

impl KubectlScope {
    pub(super) fn command(&self, arguments: &[&str]) -> Vec<String> {
        let mut words = vec!["kubectl".to_owned()];
        words.extend(self.context.iter().map(|name| format!("--context={name}")));
        words.extend(
            self.namespace
                .iter()
                .map(|name| format!("--namespace={name}")),
        );
        words.extend(arguments.iter().map(ToString::to_string));
        words
    }

    pub(super) async fn run(&self, arguments: &[&str]) -> Result<String> {
        run(&self.command(arguments), CALL_TIMEOUT).await
    }

    /// Runs `kubectl get`. Returns `None` if nothing matches.
    pub(super) async fn get<T: DeserializeOwned>(&self, selection: &[&str]) -> Result<Option<T>> {
        let arguments = [
            &["get"],
            selection,
            &["--ignore-not-found", "--output=json"],
        ]
        .concat();
        let json = self.run(&arguments).await?;
        if json.trim().is_empty() {
            return Ok(None);
        }
        serde_json::from_str(&json).map_err(|error| {
            let command = shown(&self.command(&arguments));
            CommandFailure::failed(format!("cannot parse the output of {command}: {error}"))
        })
    }

    /// Requests the deletion of objects, given as `KIND/NAME`, in this order. Does not wait for it.
    pub(super) async fn delete(&self, objects: &[String]) -> Result {
        self.delete_with(objects, "--wait=false").await
    }

    /// Checks that the API server would accept a deletion.
    pub(super) async fn check_delete(&self, objects: &[String]) -> Result {
        self.delete_with(objects, "--dry-run=server").await
    }

    async fn delete_with(&self, objects: &[String], option: &str) -> Result {
        let mut arguments = vec!["delete", "--ignore-not-found", option];
        arguments.extend(objects.iter().map(String::as_str));
        self.run(&arguments).await.map(drop)
    }
}
