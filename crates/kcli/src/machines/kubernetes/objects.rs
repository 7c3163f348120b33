//! The fields of Kubernetes objects that kcli reads.

use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

/// The name of the server's container in a pod that has several.
const SERVER_CONTAINER: &str = "raudal";

#[derive(Debug, Deserialize)]
pub(super) struct PodList {
    pub(super) items: Vec<PodDescription>,
}

/// A pod at one moment.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct PodDescription {
    pub(super) metadata: KubernetesMetadata,
    spec: PodSpec,
    status: PodStatus,
}

#[derive(Debug, Deserialize)]
pub(super) struct ClaimDescription {
    pub(super) metadata: KubernetesMetadata,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct KubernetesMetadata {
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) uid: String,
    pub(super) deletion_timestamp: Option<String>,
    #[serde(default)]
    owner_references: Vec<OwnerReference>,
}

#[derive(Debug, Clone, Deserialize)]
struct OwnerReference {
    kind: String,
    uid: String,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodSpec {
    containers: Vec<ContainerSpec>,
    volumes: Vec<PodVolume>,
    termination_grace_period_seconds: u32,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ContainerSpec {
    name: String,
    volume_mounts: Vec<VolumeMount>,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct VolumeMount {
    mount_path: String,
    read_only: bool,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct PodVolume {
    name: String,
    persistent_volume_claim: Option<ClaimReference>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClaimReference {
    claim_name: String,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct PodStatus {
    container_statuses: Vec<ContainerStatus>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ContainerStatus {
    name: String,
    restart_count: u32,
    state: ContainerState,
}

#[derive(Debug, Clone, Deserialize)]
struct ContainerState {
    running: Option<IgnoredAny>,
}

impl PodDescription {
    /// The UID of the `StatefulSet` that owns the pod.
    pub(super) fn stateful_set(&self) -> Option<&str> {
        let mut owners = self.metadata.owner_references.iter();
        owners
            .find(|owner| owner.kind == "StatefulSet")
            .map(|owner| owner.uid.as_str())
    }

    /// The pod's number in its `StatefulSet`.
    pub(super) fn ordinal(&self) -> Option<i32> {
        self.stateful_set()?;
        self.metadata.name.rsplit_once('-')?.1.parse().ok()
    }

    fn container(&self) -> Option<&ContainerSpec> {
        let containers = &self.spec.containers;
        containers
            .iter()
            .find(|container| container.name == SERVER_CONTAINER)
            .or(containers.first())
    }

    pub(super) fn container_name(&self) -> &str {
        self.container()
            .map_or(SERVER_CONTAINER, |container| &container.name)
    }

    /// The arguments of kubectl that run a shell script in the server's container.
    pub(super) fn exec_arguments<'a>(
        &'a self,
        script: &'a str,
        parameters: &[&'a str],
    ) -> Vec<&'a str> {
        let mut arguments = vec![
            "exec",
            &self.metadata.name,
            "--container",
            self.container_name(),
        ];
        arguments.extend(["--", "sh", "-c", script, "sh"]);
        arguments.extend(parameters);
        arguments
    }

    pub(super) fn writable_mounts(&self) -> Vec<&str> {
        let mounts = self
            .container()
            .into_iter()
            .flat_map(|container| &container.volume_mounts);
        mounts
            .filter(|mount| !mount.read_only)
            .map(|mount| mount.mount_path.as_str())
            .collect()
    }

    /// The claims from the `StatefulSet`'s templates. Other claims may be shared, and nothing would recreate them.
    pub(super) fn template_claims(&self) -> Vec<&str> {
        let claims = self.spec.volumes.iter().filter_map(|volume| {
            let claim = volume.persistent_volume_claim.as_ref()?.claim_name.as_str();
            (claim == format!("{}-{}", volume.name, self.metadata.name)).then_some(claim)
        });
        claims.collect()
    }

    pub(super) fn grace_period(&self) -> Duration {
        Duration::from_secs(self.spec.termination_grace_period_seconds.into())
    }

    fn container_status(&self) -> Option<&ContainerStatus> {
        self.status
            .container_statuses
            .iter()
            .find(|status| status.name == self.container_name())
    }

    /// Whether the kubelet last reported the server's container as running.
    pub(crate) fn is_running(&self) -> bool {
        self.container_status()
            .is_some_and(|status| status.state.running.is_some())
    }

    /// How often the kubelet has restarted the server's container in this pod.
    pub(crate) fn restart_count(&self) -> u32 {
        self.container_status()
            .map_or(0, |status| status.restart_count)
    }

    /// Whether the server runs in a newer container than it did in `earlier`.
    pub(super) fn has_restarted_since(&self, earlier: &Self) -> bool {
        self.is_running()
            && (self.metadata.uid != earlier.metadata.uid
                || self.restart_count() > earlier.restart_count())
    }
}
