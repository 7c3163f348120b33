//! What a broker reports about the state that grows on it: producer IDs and stray logs.

use serde::Deserialize;

/// A broker's producer IDs. An ID counts once for each replica that it has written to.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProducerIdUsage {
    /// How many there are.
    pub count: u64,
    /// The number from which new producers are rejected.
    pub max: Option<u64>,
    /// Who has created the most; `None` if no new producer has written to this broker since its start.
    pub top_client: Option<TopProducerClient>,
}

/// The latest client of the application that has created the most producer IDs on a broker.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopProducerClient {
    /// Its client ID.
    pub client_id: String,
    /// Its principal.
    pub principal: String,
    /// Its address.
    pub host: String,
    /// The application's share of a sample of the new producers.
    pub percent: u8,
}

/// A broker's stray logs.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StrayLogUsage {
    /// How many there are.
    pub count: u64,
    /// Their total size.
    pub bytes: u64,
    /// How many of them the broker is not about to delete.
    pub kept_count: u64,
    /// The largest of those.
    pub largest_kept: Vec<StrayLogDescription>,
    /// How many topics that the metadata lack have stray logs there.
    #[serde(default)]
    pub unknown_topic_count: usize,
    /// The names of the first of them.
    #[serde(default)]
    pub unknown_topics: Vec<String>,
}

/// A stray log that its broker keeps.
#[derive(Debug, Deserialize)]
pub struct StrayLogDescription {
    /// Its folder.
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// Why it is kept.
    pub reason: String,
}
