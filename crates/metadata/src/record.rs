//! The generated metadata records, conversions into them, and the newest version of each kind that this node replays.

/// The records as prost structs, generated from `proto/raudal/metadata/v1/records.proto`.
#[allow(
    missing_docs,
    clippy::all,
    clippy::doc_markdown,
    unreachable_pub,
    unused_qualifications,
    reason = "generated code"
)]
pub mod v1 {
    include!("generated/raudal.metadata.v1.rs");
}

use bytes::Bytes;
use security::acl::Acl;
use security::quota::{Clients, Kind as QuotaKind, Limit, Whom};
use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;
use security::token::TokenInformation;

use crate::ConfigResourceType;
use crate::feature::{RAUDAL_VERSION, RaudalVersion};

pub use v1::MetadataRecord;
pub use v1::metadata_record::Kind;

impl Kind {
    /// The kind's name as the .proto spells it, for messages to people.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::RegisterBroker(_) => "RegisterBroker",
            Self::BrokerChange(_) => "BrokerChange",
            Self::UnregisterBroker(_) => "UnregisterBroker",
            Self::Topic(_) => "Topic",
            Self::Partition(_) => "Partition",
            Self::PartitionChange(_) => "PartitionChange",
            Self::RemoveTopic(_) => "RemoveTopic",
            Self::Config(_) => "Config",
            Self::FeatureLevel(_) => "FeatureLevel",
            Self::ProducerIdBlock(_) => "ProducerIdBlock",
            Self::ControllerChange(_) => "ControllerChange",
            Self::ClusterId(_) => "ClusterId",
            Self::NoOp(_) => "NoOp",
            Self::Acl(_) => "Acl",
            Self::RemoveAcl(_) => "RemoveAcl",
            Self::ScramCredential(_) => "ScramCredential",
            Self::RemoveScramCredential(_) => "RemoveScramCredential",
            Self::Quota(_) => "Quota",
            Self::DelegationToken(_) => "DelegationToken",
            Self::RemoveDelegationToken(_) => "RemoveDelegationToken",
            Self::Cause(_) => "Cause",
            Self::VoterChange(_) => "VoterChange",
            Self::TieredPartition(_) => "TieredPartition",
            Self::RemoteGeneration(_) => "RemoteGeneration",
            Self::RetainRemoteTopic(_) => "RetainRemoteTopic",
            Self::DeletedRemoteTopic(_) => "DeletedRemoteTopic",
            Self::RemoteTopicChange(_) => "RemoteTopicChange",
            Self::BucketOwnership(_) => "BucketOwnership",
            Self::RejectedCopy(_) => "RejectedCopy",
            Self::Logout(_) => "Logout",
            Self::ManifestCounts(_) => "ManifestCounts",
        }
    }

    /// The newest version of this kind that replay understands. All older versions stay understood.
    #[must_use]
    pub fn newest_version(&self) -> u32 {
        match self {
            // 1: `log_dirs`. 2: `cordoned_log_dirs`. 3: `demotion`.
            Self::BrokerChange(_) => 3,
            // 1: `created_at_level`; `outdated_dirs`.
            Self::Topic(_) | Self::RegisterBroker(_) => 1,
            // 1: `pinned` and `moved_by_balancer`. 2: the accepted loss.
            Self::Partition(_) | Self::PartitionChange(_) => 2,
            Self::FeatureLevel(_) => level_record_version(RaudalVersion::NEWEST.level().into()),
            _ => 0,
        }
    }
}

macro_rules! record_from {
    ($($kind:ident)*) => {
        $(
            impl From<v1::$kind> for MetadataRecord {
                fn from(body: v1::$kind) -> Self {
                    Self { version: 0, kind: Some(Kind::$kind(body)) }
                }
            }
        )*
    };
}

impl From<v1::BrokerChange> for MetadataRecord {
    fn from(body: v1::BrokerChange) -> Self {
        Self {
            version: if body.demotion.is_some() {
                3
            } else if body.cordoned_log_dirs.is_some() {
                2
            } else {
                u32::from(body.log_dirs.is_some())
            },
            kind: Some(Kind::BrokerChange(body)),
        }
    }
}

impl From<v1::RegisterBroker> for MetadataRecord {
    fn from(body: v1::RegisterBroker) -> Self {
        Self {
            version: u32::from(!body.outdated_dirs.is_empty()),
            kind: Some(Kind::RegisterBroker(body)),
        }
    }
}

impl From<v1::Topic> for MetadataRecord {
    fn from(body: v1::Topic) -> Self {
        Self {
            version: u32::from(body.created_at_level > 0),
            kind: Some(Kind::Topic(body)),
        }
    }
}

impl From<v1::Partition> for MetadataRecord {
    fn from(body: v1::Partition) -> Self {
        Self {
            version: if body.accepted_loss_epoch.is_some() {
                2
            } else {
                u32::from(body.pinned || body.moved_by_balancer)
            },
            kind: Some(Kind::Partition(body)),
        }
    }
}

impl From<v1::PartitionChange> for MetadataRecord {
    fn from(body: v1::PartitionChange) -> Self {
        Self {
            version: if body.accepts_loss {
                2
            } else {
                u32::from(body.pinned.is_some() || body.moved_by_balancer.is_some())
            },
            kind: Some(Kind::PartitionChange(body)),
        }
    }
}

/// Each level of `raudal.version` above the first has a record version of its own. So a node that does not serve
/// the level refuses the record, also in a snapshot, instead of misreading the records after it.
fn level_record_version(level: i32) -> u32 {
    u32::try_from(level.saturating_sub(1)).unwrap_or(0)
}

impl From<v1::FeatureLevel> for MetadataRecord {
    fn from(body: v1::FeatureLevel) -> Self {
        let version = match &*body.name {
            RAUDAL_VERSION => level_record_version(body.level),
            _ => 0,
        };
        Self {
            version,
            kind: Some(Kind::FeatureLevel(body)),
        }
    }
}

record_from! {
    UnregisterBroker RemoveTopic Config
    ProducerIdBlock ControllerChange ClusterId NoOp
    Acl RemoveAcl ScramCredential RemoveScramCredential
    Quota DelegationToken RemoveDelegationToken
    Cause VoterChange
    TieredPartition RemoteGeneration RetainRemoteTopic DeletedRemoteTopic RemoteTopicChange
    BucketOwnership RejectedCopy Logout ManifestCounts
}

impl ConfigResourceType {
    pub(crate) const fn to_record(self) -> v1::ResourceType {
        match self {
            Self::Topic => v1::ResourceType::Topic,
            Self::Broker => v1::ResourceType::Broker,
            Self::ClientMetrics => v1::ResourceType::ClientMetrics,
            Self::Group => v1::ResourceType::Group,
        }
    }

    pub(crate) const fn from_record(kind: v1::ResourceType) -> Option<Self> {
        match kind {
            v1::ResourceType::Unspecified => None,
            v1::ResourceType::Topic => Some(Self::Topic),
            v1::ResourceType::Broker => Some(Self::Broker),
            v1::ResourceType::ClientMetrics => Some(Self::ClientMetrics),
            v1::ResourceType::Group => Some(Self::Group),
        }
    }
}

impl From<&Acl> for v1::Acl {
    fn from(acl: &Acl) -> Self {
        Self {
            resource_type: acl.resource.to_wire().into(),
            pattern_type: acl.pattern.to_wire().into(),
            resource_name: acl.name.to_string(),
            principal: acl.principal.as_str().to_owned(),
            host: acl.host.as_str().to_owned(),
            operation: acl.operation.to_wire().into(),
            permission_type: acl.permission.to_wire().into(),
        }
    }
}

impl v1::ScramCredential {
    /// What is kept of a user's password for that mechanism.
    #[must_use]
    pub fn new(user: &str, hash: Hash, credential: &StoredScramCredential) -> Self {
        Self {
            user: user.to_owned(),
            mechanism: hash.to_wire().into(),
            salt: Bytes::copy_from_slice(&credential.salt),
            iterations: credential.iterations,
            stored_key: Bytes::copy_from_slice(&credential.stored_key),
            server_key: Bytes::copy_from_slice(&credential.server_key),
        }
    }
}

impl v1::Quota {
    /// The limit of these clients; `None` removes it.
    #[must_use]
    pub fn new(clients: &Clients, kind: QuotaKind, limit: Option<Limit>) -> Self {
        let name = |whom: &Option<Whom>| {
            let name = whom.as_ref().map(|whom| whom.name().unwrap_or_default());
            name.map(str::to_owned)
        };
        Self {
            user: name(&clients.user),
            client_id: name(&clients.client_id),
            ip: name(&clients.ip),
            key: kind.key().to_owned(),
            value: limit.map(Limit::get),
        }
    }
}

impl From<&TokenInformation> for v1::DelegationToken {
    fn from(token: &TokenInformation) -> Self {
        let renewers = token.renewers.iter();
        Self {
            id: token.id.to_string(),
            owner: token.owner.to_string(),
            requester: token.requester.to_string(),
            renewers: renewers.map(ToString::to_string).collect(),
            issued_ms: token.issued_ms,
            expires_ms: token.expires_ms,
            expires_at_the_latest_ms: token.expires_at_the_latest_ms,
            fingerprint: Bytes::copy_from_slice(&token.fingerprint.0),
        }
    }
}

impl From<Vec<types::NodeId>> for v1::NodeList {
    fn from(nodes: Vec<types::NodeId>) -> Self {
        Self {
            nodes: nodes.into_iter().map(|node| node.0).collect(),
        }
    }
}
