//! Bootstraps from controllers instead of brokers, as Kafka's `bootstrap.controllers` does (KIP-919).

use protocol::ApiKey;
use protocol::messages::describe_cluster::DescribeClusterRequest;

use crate::metadata::{Broker, Cluster};
use crate::{Address, Client, Config, Error, Result, Security};

/// The endpoint type of controllers in `DescribeCluster`.
const CONTROLLERS: i8 = 2;

impl Client {
    /// As [`Client::connect_with`], where the bootstrap addresses are controller listeners. No broker has to be up. The
    /// controllers take the place of the brokers in [`Client::cluster`], and serve only some admin requests: those
    /// about the cluster, the quorum, features, configs, ACLs and reassignments.
    ///
    /// # Errors
    /// Those of [`Client::connect_with`]; `MISMATCHED_ENDPOINT_TYPE` if the address is a broker's.
    ///
    /// # Cancel safety
    /// Dropping the future closes the connections that it opened.
    pub async fn connect_to_controllers(config: Config, security: &Security) -> Result<Self> {
        let mut access = security.access().await?;
        access.is_to_controllers = true;
        Self::over(config, access).await
    }

    /// Requests the list of controllers, and stores it.
    pub(crate) async fn refresh_controllers(&self) -> Result<()> {
        let connection = self.any_broker().await?;
        let version = connection.version(ApiKey::DescribeCluster)?;
        let request = describe_controllers();
        let response = connection.request_version(&request, version).await?;
        let what = || "describe the controllers".to_owned();
        Error::check(response.error_code, response.error_message.as_deref(), what)?;
        let controllers = response.brokers.iter().map(|node| {
            let controller = Broker {
                id: node.broker_id,
                address: Address::new(&*node.host, u16::try_from(node.port).unwrap_or(0)),
                rack: None,
            };
            (controller.id, controller)
        });
        let cluster = Cluster {
            cluster_id: Some(response.cluster_id.to_string()),
            controller_id: response.controller_id,
            brokers: controllers.collect(),
            ..Cluster::default()
        };
        self.store(cluster, &[]);
        Ok(())
    }
}

/// The request for the list of controllers.
pub(crate) fn describe_controllers() -> DescribeClusterRequest {
    DescribeClusterRequest {
        endpoint_type: CONTROLLERS,
        ..DescribeClusterRequest::default()
    }
}
