//! Commits the progress of a redrive in transactions, so that a newer run fences an older one.

use std::time::Duration;

use client::admin::NewOffset;
use client::transaction::GroupOffsets;
use client::{Admin, ProducerConfig, TransactionConfig, TransactionError, TransactionalProducer};
use tokio::time::timeout;
use types::TopicPartition;

use super::RedriveCaller;
use super::error::{RedriveError, Result};

/// A cluster with fewer brokers than `transaction.state.log.replication.factor` never gets a transaction coordinator.
const INIT_TIMEOUT: Duration = Duration::from_secs(15);

/// Writes the offsets of the progress group.
pub(super) struct ProgressCommitter<'a> {
    admin: &'a Admin,
    group: String,
    /// `None` if the user or the cluster cannot use transactions.
    producer: Option<TransactionalProducer>,
}

impl<'a> ProgressCommitter<'a> {
    /// Fences earlier runs, or warns that it cannot. The progress must be read afterwards.
    pub(super) async fn take_over(
        admin: &'a Admin,
        group: &str,
        caller: &dyn RedriveCaller,
    ) -> Self {
        let init = TransactionalProducer::init(
            admin.client().clone(),
            ProducerConfig::default(),
            TransactionConfig::new(group),
        );
        let producer = match timeout(INIT_TIMEOUT, Box::pin(init)).await {
            Ok(result) => result.map_err(|error| error.to_string()),
            Err(_) => Err("no transaction coordinator has responded".to_owned()),
        };
        if let Err(reason) = &producer {
            caller.warn(format!(
                "a second redrive at the same time could repeat records, because the transactional ID \
                 {group} cannot be used: {reason}"
            ));
        }
        Self {
            admin,
            group: group.to_owned(),
            producer: producer.ok(),
        }
    }

    /// The offset is durable when this returns. Fails if a newer run has taken over.
    pub(super) async fn commit(&mut self, partition: &TopicPartition, offset: NewOffset) -> Result {
        let offsets = [(partition.clone(), offset)];
        let Some(producer) = &mut self.producer else {
            for result in self
                .admin
                .alter_offsets(&self.group, &offsets)
                .await?
                .into_values()
            {
                result?;
            }
            return Ok(());
        };
        let offsets = GroupOffsets::without_member(&self.group, offsets);
        let committed = Box::pin(async {
            producer.begin()?;
            producer.send_offsets(&offsets).await?;
            producer.commit().await
        });
        committed
            .await
            .map_err(|error| match (&error, error.cause()) {
                (TransactionError::Fenced(_) | TransactionError::OutcomeLost(_), _) => {
                    RedriveError::Fenced
                }
                (_, Some(cause)) => cause.clone().into(),
                (_, None) => RedriveError::Failed(error.to_string()),
            })
    }
}
