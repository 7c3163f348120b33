//! Finds the pod of a node, and verifies it by the cluster ID and node ID in its `meta.properties`.

use std::collections::{BTreeMap, BTreeSet};

use super::kubectl::{KubectlArgs, KubectlScope};
use super::node_pod::NodePod;
use super::objects::{PodDescription, PodList};
use crate::failure::{CommandFailure, Result};

const CHART_SELECTOR: &str = "--selector=app.kubernetes.io/name=raudal";
/// The Helm chart numbers dedicated controllers from here.
const FIRST_CONTROLLER_ID: i32 = 1000;
/// How many other pods of a `StatefulSet` are read to identify a pod that is down.
const SIBLINGS_MAX: usize = 3;

/// Prints each `meta.properties` in the directories that are its parameters, and up to two levels below them.
const IDENTITY_SCRIPT: &str = r#"for m; do for d in "$m" "$m"/* "$m"/*/*/; do f=$d/meta.properties; [ ! -f "$f" ] || { cat "$f"; echo; }; done; done"#;

/// The verified pods of a cluster's nodes.
#[derive(Debug, Default)]
pub(crate) struct ClusterPods(BTreeMap<i32, NodePod>);

impl ClusterPods {
    /// Finds the pods of the nodes `ids`. `hosts` are the advertised hosts of any of the cluster's nodes.
    ///
    /// # Errors
    /// kubectl fails, or a node does not have exactly one pod.
    pub(crate) async fn find(
        args: &KubectlArgs,
        cluster_id: &str,
        hosts: &[&str],
        ids: &[i32],
    ) -> Result<Self> {
        let advertised = hosts.iter().find_map(|host| namespace_of(host));
        let mut scope = KubectlScope {
            context: args.context.clone(),
            namespace: args.namespace.as_deref().or(advertised).map(str::to_owned),
        };
        let mut selection = vec!["pods"];
        selection.extend(args.pod.is_none().then_some(CHART_SELECTOR));
        let list: Option<PodList> = scope.get(&selection).await?;
        let pods = list.map(|list| list.items).unwrap_or_default();
        // All later calls name the namespace, whatever becomes of kubectl's default.
        if let Some(pod) = pods.first() {
            scope.namespace = Some(pod.metadata.namespace.clone());
        }
        let mut found = BTreeMap::new();
        for &node_id in ids {
            let wanted = PodIdentity {
                cluster_id: cluster_id.to_owned(),
                node_id,
            };
            let pod = select(&scope, &pods, args.pod.as_deref(), &wanted).await?;
            found.insert(
                node_id,
                NodePod {
                    scope: scope.clone(),
                    verified: pod.clone(),
                },
            );
        }
        Ok(Self(found))
    }

    /// The pod of a node.
    ///
    /// # Errors
    /// The node was not passed to [`Self::find`].
    pub(crate) fn of(&self, id: i32) -> Result<&NodePod> {
        self.0.get(&id).ok_or_else(|| {
            CommandFailure::failed(format!("the pod of node {id} has not been verified"))
        })
    }

    /// Names the pod of a node, for a plan.
    pub(crate) fn name(&self, id: i32) -> String {
        self.0
            .get(&id)
            .map_or_else(|| format!("the pod of node {id}"), ToString::to_string)
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PodIdentity {
    cluster_id: String,
    node_id: i32,
}

impl PodIdentity {
    /// Parses the concatenated `meta.properties` of a pod. Returns `None` if there are none.
    fn parse(text: &str) -> Result<Option<Self>> {
        let values = |prefix: &str| {
            let distinct: BTreeSet<&str> = text
                .lines()
                .filter_map(|line| line.trim().strip_prefix(prefix))
                .collect();
            Vec::from_iter(distinct)
        };
        match (&values("cluster.id=")[..], &values("node.id=")[..]) {
            ([], []) => Ok(None),
            ([cluster_id], [node_id]) => match node_id.parse() {
                Ok(node_id) => Ok(Some(Self {
                    cluster_id: (*cluster_id).to_owned(),
                    node_id,
                })),
                Err(error) => Err(CommandFailure::failed(format!(
                    "its node.id is invalid: {error}"
                ))),
            },
            _ => Err(CommandFailure::failed(
                "its meta.properties files do not name exactly one node",
            )),
        }
    }
}

/// The namespace in a name of the form `POD.SERVICE.NAMESPACE.svc[.DOMAIN]`.
fn namespace_of(host: &str) -> Option<&str> {
    let mut labels = host.split('.').skip(2);
    labels.next().filter(|_| labels.next() == Some("svc"))
}

/// The only pod with the `wanted` identity, among those whose name fits the node.
async fn select<'a>(
    scope: &KubectlScope,
    pods: &'a [PodDescription],
    pattern: Option<&str>,
    wanted: &PodIdentity,
) -> Result<&'a PodDescription> {
    let id = wanted.node_id;
    let is_candidate = |pod: &PodDescription| match pattern {
        Some(pattern) => pod.metadata.name == pattern.replace("{id}", &id.to_string()),
        None => pod
            .ordinal()
            .is_some_and(|ordinal| ordinal == id || ordinal == id % FIRST_CONTROLLER_ID),
    };
    let place = scope.namespace.as_ref().map_or_else(
        || "the context's namespace".to_owned(),
        |name| format!("namespace {name}"),
    );
    let mut failure = CommandFailure::failed(format!(
        "no pod in {place} was verified as node {id} of cluster {}",
        wanted.cluster_id
    ));
    let mut matches = Vec::new();
    for pod in pods.iter().filter(|pod| is_candidate(pod)) {
        let name = &pod.metadata.name;
        match identify(scope, pods, pod).await {
            Ok(identity) if identity == *wanted => matches.push(pod),
            Ok(other) => failure.hints.push(format!(
                "pod {name} is node {} of cluster {}",
                other.node_id, other.cluster_id
            )),
            Err(reason) => failure
                .hints
                .push(format!("pod {name}: {}", reason.message)),
        }
    }
    match matches[..] {
        [pod] => Ok(pod),
        [] => Err(failure.hint("select the pod with --context, --namespace and --pod")),
        [first, second, ..] => Err(CommandFailure::failed(format!(
            "pods {} and {} both have the identity of node {id}",
            first.metadata.name, second.metadata.name
        ))
        .hint("select one with --pod")),
    }
}

/// Reads a pod's identity. If the pod is down or its volume is unreadable, derives the identity from other pods of its
/// `StatefulSet`, which share its cluster ID and the difference between node ID and ordinal.
async fn identify(
    scope: &KubectlScope,
    pods: &[PodDescription],
    pod: &PodDescription,
) -> Result<PodIdentity> {
    let ordinal = pod
        .ordinal()
        .ok_or_else(|| CommandFailure::failed("it does not belong to a StatefulSet"))?;
    let reason = match read_identity_files(scope, pod).await {
        Ok(text) => match PodIdentity::parse(&text)? {
            Some(identity) => return Ok(identity),
            None => CommandFailure::failed("its volumes have no meta.properties"),
        },
        Err(failure) => failure,
    };
    let siblings = pods.iter().filter(|other| {
        other.is_running()
            && other.stateful_set() == pod.stateful_set()
            && other.metadata.uid != pod.metadata.uid
    });
    let mut derived = BTreeSet::new();
    for sibling in siblings.take(SIBLINGS_MAX) {
        if let Ok(text) = read_identity_files(scope, sibling).await
            && let Ok(Some(mut identity)) = PodIdentity::parse(&text)
            && let Some(sibling_ordinal) = sibling.ordinal()
        {
            identity.node_id = identity.node_id.saturating_add(ordinal - sibling_ordinal);
            derived.insert(identity);
        }
    }
    derived
        .pop_first()
        .filter(|_| derived.is_empty())
        .ok_or(reason)
}

async fn read_identity_files(scope: &KubectlScope, pod: &PodDescription) -> Result<String> {
    if !pod.is_running() {
        return Err(CommandFailure::failed("its container is not running"));
    }
    scope
        .run(&pod.exec_arguments(IDENTITY_SCRIPT, &pod.writable_mounts()))
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namespace_of_accepts_only_the_dns_name_of_a_pod() {
        assert_eq!(
            namespace_of("k-0.k-nodes.prod.svc.cluster.local"),
            Some("prod")
        );
        assert_eq!(namespace_of("k-0.k-nodes.prod.svc"), Some("prod"));
        for host in ["10.0.0.1", "k-0.kafka.example.com", "k-0.k-nodes", ""] {
            assert_eq!(namespace_of(host), None, "{host}");
        }
    }

    #[test]
    fn pod_identity_requires_all_log_directories_to_agree() {
        let own = "version=1\ncluster.id=a\nnode.id=1\n";
        let identity = PodIdentity::parse(&own.repeat(2)).unwrap().unwrap();
        assert_eq!((identity.cluster_id.as_str(), identity.node_id), ("a", 1));
        assert_eq!(PodIdentity::parse("\n").unwrap(), None);
        for other in ["cluster.id=b\nnode.id=1", "cluster.id=a\nnode.id=10"] {
            assert!(
                PodIdentity::parse(&format!("{own}{other}")).is_err(),
                "{other}"
            );
        }
    }
}
