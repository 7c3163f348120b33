//! The subject `config listings`: every key of this broker, without secrets.

use config::listing::BrokerConfigListing;
use metadata::{ConfigResourceType, ResourceConfigs};
use security::acl::{CLUSTER, Operation, ResourceKind};

use super::{Asking, Refused};

/// Requires Describe in addition to `DescribeConfigs`, because `super.users` reveals principals, as `DescribeAcls` does.
pub(super) fn answer(asking: &Asking) -> Result<BrokerConfigListing, Refused> {
    asking.require(Operation::DescribeConfigs, ResourceKind::Cluster, CLUSTER)?;
    asking.require(Operation::Describe, ResourceKind::Cluster, CLUSTER)?;
    let core = &asking.state.core;
    let image = core.metadata_cache.routing();
    let dynamic = image.configs_of(ConfigResourceType::Broker, &core.node_id().to_string());
    let dynamic = dynamic.into_iter().flat_map(ResourceConfigs::iter);
    let dynamic: Vec<(&str, &str)> = dynamic.map(|(name, value)| (&**name, &**value)).collect();
    Ok(BrokerConfigListing::new(&core.config, &dynamic))
}
