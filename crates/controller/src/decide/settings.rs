//! The settings of a server that its decisions depend on.

use security::sasl::Hash;
use security::sasl::scram::StoredScramCredential;

/// The configuration that decisions depend on.
#[derive(Clone, Debug)]
pub struct ControllerSettings {
    /// `num.partitions`: the number of partitions of a topic that is created without one.
    pub num_partitions: i32,
    /// `default.replication.factor`, if it is set: the number of replicas of a topic that is created without one.
    pub default_replication_factor: Option<i16>,
    /// `delete.topic.enable`.
    pub delete_topic_enable: bool,
    /// How many partitions one request can create. Kafka's limit is 10,000.
    pub partitions_per_request_max: usize,
    /// The settings of periodic leader elections.
    pub elections: config::server::Elections,
    /// Delegation tokens.
    pub tokens: config::server::Tokens,
    /// The burst size of controller mutation quotas, in seconds at the limit.
    pub mutations_saved_seconds: f64,
    /// The controller's `server.properties`, for the defaults of topics.
    pub file: config::Properties,
    /// The initial SCRAM users of a cluster that this node creates.
    pub first_users: Vec<FirstUser>,
}

/// A user that a new cluster begins with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstUser {
    /// The user's name.
    pub name: String,
    /// The hash of the mechanism that the password is for.
    pub hash: Hash,
    /// What is kept of the password.
    pub credential: StoredScramCredential,
}

impl ControllerSettings {
    /// The default of [`ControllerSettings::partitions_per_request_max`].
    pub const PARTITIONS_PER_REQUEST_MAX: usize = 10_000;

    /// The settings in a server's configuration.
    #[must_use]
    pub fn of(server: &config::server::ServerConfig) -> Self {
        let factor = server.topics.default_replication_factor;
        let quotas = &server.mutation_quotas;
        Self {
            num_partitions: server.topics.num_partitions,
            default_replication_factor: (server.properties.get("default.replication.factor"))
                .map(|_| i16::try_from(factor).unwrap_or(i16::MAX)),
            delete_topic_enable: server.topics.delete_topic_enable,
            partitions_per_request_max: Self::PARTITIONS_PER_REQUEST_MAX,
            elections: server.elections.clone(),
            tokens: server.tokens.clone(),
            mutations_saved_seconds: f64::from(quotas.controller_quota_window_num)
                * f64::from(quotas.controller_quota_window_size_seconds),
            file: server.properties.clone(),
            first_users: Vec::new(),
        }
    }
}
