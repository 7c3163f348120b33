//! Calls name the cluster for which they are meant. A controller's address may belong to another cluster, by mistake or
//! because it was reassigned. The answers of such a controller must not count, and it must not carry out the call.
//!
//! ```text
//!  caller ── header `raudal-cluster-id` ──▶ controller: answers only if that is its cluster
//!  caller ── Introduce ───────────────────▶ controller: returns its cluster, for an id that no header can hold
//! ```

use std::sync::Arc;

use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::{Request, Status};
use types::ErrorCode;

use crate::status::refused;

const CLUSTER_ID: &str = "raudal-cluster-id";

/// The cluster for which a client's calls are meant, in the form of a header.
#[derive(Clone, Debug)]
pub(crate) struct TargetCluster {
    id: Arc<str>,
    /// `None` if the id contains characters that a header cannot have. The receiver cannot check it then.
    header: Option<AsciiMetadataValue>,
}

impl TargetCluster {
    pub(crate) fn new(cluster_id: &str) -> Self {
        Self {
            id: cluster_id.into(),
            header: AsciiMetadataValue::try_from(cluster_id).ok(),
        }
    }

    /// Whether the receiver can check the cluster in the header.
    pub(crate) const fn is_named(&self) -> bool {
        self.header.is_some()
    }

    /// Compares the cluster with the one that a controller has returned.
    pub(crate) fn check(&self, cluster_id: &str) -> Result<(), Status> {
        check(&self.id, cluster_id)
    }
}

/// Adds the cluster's header to each call, if the client knows its cluster.
#[derive(Clone, Debug)]
pub(crate) struct ClusterIdInterceptor(pub(crate) Option<TargetCluster>);

impl Interceptor for ClusterIdInterceptor {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let header = self.0.as_ref().and_then(|cluster| cluster.header.clone());
        if let Some(header) = header {
            request.metadata_mut().insert(CLUSTER_ID, header);
        }
        Ok(request)
    }
}

/// For a server: refuses calls that name another cluster than `own` returns. Calls without a cluster are accepted: they
/// come from nodes that do not know their cluster yet.
pub fn refuse_other_clusters(
    own: impl Fn() -> Option<String> + Clone,
) -> impl FnMut(Request<()>) -> Result<Request<()>, Status> + Clone {
    move |request: Request<()>| {
        let named = request.metadata().get(CLUSTER_ID);
        if let Some(named) = named.and_then(|header| header.to_str().ok()) {
            check(named, own().as_deref().unwrap_or_default())?;
        }
        Ok(request)
    }
}

fn check(wanted: &str, own: &str) -> Result<(), Status> {
    match own {
        "" => Err(Status::unavailable(
            "this controller does not know its cluster id yet",
        )),
        own if own == wanted => Ok(()),
        own => Err(refused(
            ErrorCode::InconsistentClusterId,
            format!("this is a controller of cluster {own}, not of {wanted}"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    fn answer(wanted: Option<&str>, own: Option<&str>) -> Result<(), Status> {
        let mut name = ClusterIdInterceptor(wanted.map(TargetCluster::new));
        let own = own.map(str::to_owned);
        let mut refuse = refuse_other_clusters(move || own.clone());
        refuse(name.call(Request::new(()))?).map(|_| ())
    }

    #[test]
    fn a_call_is_accepted_only_by_the_cluster_it_names() {
        assert!(answer(Some("a"), Some("a")).is_ok());
        let refused = answer(Some("a"), Some("b")).expect_err("another cluster");
        let code = crate::status::error_code(&refused);
        assert_eq!(code, Some(ErrorCode::InconsistentClusterId));
        let later = answer(Some("a"), None).expect_err("the cluster is unknown");
        assert_eq!(later.code(), Code::Unavailable);
    }

    #[test]
    fn a_call_that_names_no_cluster_is_accepted_by_any() {
        assert!(answer(None, Some("b")).is_ok());
        assert!(answer(Some("\n"), Some("b")).is_ok(), "no header holds it");
    }
}
