//! Questions to one Raudal broker about itself, which Kafka's protocol has no request for.

use bytes::Bytes;
use protocol::Str;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Admin;
use crate::Error;

/// Why a broker has not answered a question about itself.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum AskError {
    /// The broker is Apache Kafka, or another implementation.
    #[error("broker {node_id} is not a Raudal broker, and only Raudal brokers keep {subject}")]
    NotRaudal {
        /// The broker's id.
        node_id: i32,
        /// What was asked for.
        subject: String,
    },
    /// The broker runs a version from before such questions.
    #[error("broker {node_id} runs an older version of Raudal, which does not keep {subject}")]
    TooOld {
        /// The broker's id.
        node_id: i32,
        /// What was asked for.
        subject: String,
    },
    /// The broker cannot be reached, or refuses.
    #[error(transparent)]
    Failed(#[from] Error),
}

impl Admin {
    /// Asks one Raudal broker about a subject, such as `events`. Question and answer travel as JSON.
    ///
    /// There is one attempt, so that a dead broker is reported at once. A broker answers the requests of a connection
    /// in order: send a question that waits for news through a client of its own
    /// ([`Client::connect_again`](crate::Client::connect_again)).
    ///
    /// # Errors
    /// See [`AskError`].
    ///
    /// # Cancel safety
    /// Cancel-safe: the answer is read and discarded.
    pub async fn ask<A: DeserializeOwned>(
        &self,
        node_id: i32,
        subject: &str,
        question: &(impl Serialize + Sync),
    ) -> Result<A, AskError> {
        if !self.client.cluster().brokers.contains_key(&node_id) {
            self.client.refresh(&[], false).await?;
        }
        let connection = self.client.broker(node_id).await?;
        let subject = subject.to_owned();
        match connection.versions.question_support() {
            None => return Err(AskError::NotRaudal { node_id, subject }),
            Some(false) => return Err(AskError::TooOld { node_id, subject }),
            Some(true) => {}
        }
        let what = || format!("{subject} of broker {node_id}");
        let body = serde_json::to_vec(question).map_err(|error| Error::InvalidConfig {
            reason: format!(
                "the request for {} cannot be serialized as JSON: {error}",
                what()
            ),
        })?;
        let client_id = Str::from(self.client.config().client_id.as_str());
        let asked = connection.ask(client_id, Str::from(subject.as_str()), Bytes::from(body));
        let response = asked.await?;
        if response.error_code != 0 {
            let message = String::from_utf8_lossy(&response.body);
            return Err(Error::refused(response.error_code, Some(&message), what()).into());
        }
        let answer = serde_json::from_slice(&response.body).map_err(|error| Error::Malformed {
            what: what(),
            reason: error.to_string(),
        });
        Ok(answer?)
    }
}
