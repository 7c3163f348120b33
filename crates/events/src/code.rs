//! The kinds of events. Their names are kept like an API: scripts and the console rely on them.

use std::fmt;

use crate::Severity;

macro_rules! codes {
    ($($variant:ident $name:literal $severity:ident $is_change:literal $doc:literal;)*) => {
        /// What kind of thing happened.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum EventCode {
            $(#[doc = $doc] $variant,)*
        }

        impl EventCode {
            /// All of them.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// The name in events and in the log.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// What it means.
            #[must_use]
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$variant => $doc,)*
                }
            }

            /// Whether it is a change of the kind that users make, and so a part of a resource's history.
            #[must_use]
            pub const fn is_change(self) -> bool {
                match self {
                    $(Self::$variant => $is_change,)*
                }
            }

            pub(crate) const fn severity(self) -> Severity {
                match self {
                    $(Self::$variant => Severity::$severity,)*
                }
            }
        }
    };
}

codes! {
    AclCreated "aclCreated" Info true "An ACL was added.";
    AclDeleted "aclDeleted" Info true "An ACL was removed.";
    BrokerDemoted "brokerDemoted" Error false "The controller demoted a sick broker.";
    BrokerFenced "brokerFenced" Error false "A broker was fenced without a controlled shutdown.";
    BrokerInSync "brokerInSync" Info false "All replicas of a broker are in sync again.";
    BrokerLost "brokerLost" Warning false "The controller lost contact with a broker and later fenced it.";
    BrokerRegistered "brokerRegistered" Info true "A broker started and registered with the controller.";
    BrokerReinstated "brokerReinstated" Info false "The demotion of a broker has ended.";
    BrokerStopped "brokerStopped" Info false "A broker completed a controlled shutdown.";
    BrokerStopping "brokerStopping" Info false "A broker began a controlled shutdown.";
    BrokerUnfenced "brokerUnfenced" Info false "A broker was unfenced and is in service.";
    BrokerUnregistered "brokerUnregistered" Info true "A broker was removed from the cluster.";
    BucketFailing "bucketFailing" Error false "A broker's requests to the bucket or its uploads keep failing.";
    BucketRecovered "bucketRecovered" Info false "A broker's requests to the bucket and its uploads no longer fail.";
    BucketTakenOver "bucketTakenOver" Info true "A restored cluster took over the objects of earlier generations in the bucket.";
    CompatibilityChanged "compatibilityChanged" Info true "A compatibility level of the schema registry was set, changed or unset.";
    ConfigChanged "configChanged" Info true "A config was set, changed or unset.";
    ControllerElected "controllerElected" Info false "A controller became the active controller.";
    CopyRejected "copyRejected" Error false "A process that was started on a copy of a live node's disk was rejected.";
    DeadLettersBlocked "deadLettersBlocked" Error false "Records of a share group cannot be written to its dead-letter topic. They are kept, and the write is retried.";
    DiskFailed "diskFailed" Error false "A log directory of a broker is offline.";
    DiskFull "diskFull" Error false "A broker has no disk space left for records.";
    DiskUsable "diskUsable" Info false "A broker has disk space for records again.";
    EventsMissed "eventsMissed" Warning false "A broker missed some events; other brokers may have them.";
    EventsSummarised "eventsSummarised" Info false "One metadata change caused more events of one kind than are listed.";
    FeatureChanged "featureChanged" Info true "The finalized level of a feature has changed.";
    HistoryBegun "historyBegun" Info false "A broker's event history starts here: its store is new or was recreated.";
    IsrExpanded "isrExpanded" Info false "Replicas joined the ISR of a partition.";
    IsrShrunk "isrShrunk" Warning false "Replicas left the ISR of a partition.";
    LeaderElected "leaderElected" Info false "The leader of a partition changed.";
    LeaderLost "leaderLost" Error false "A partition is offline: it has no leader.";
    LogMoveFailed "logMoveFailed" Warning false "A replica could not be moved to another log directory of its broker.";
    LogMoved "logMoved" Info false "A replica was moved to another log directory of its broker.";
    LogOffline "logOffline" Error false "The log of a replica cannot be opened.";
    LogRepaired "logRepaired" Warning false "Incomplete records at the end of a replica's log were truncated at startup.";
    LogSetAside "logSetAside" Warning false "A broker set aside a corrupt log, or one of which it is not a replica.";
    LogTruncated "logTruncated" Warning false "A follower truncated its log to match the leader's.";
    LogsRecovered "logsRecovered" Warning false "A broker recovered its logs after an unclean shutdown.";
    OffsetsEvicted "offsetsEvicted" Warning false "The committed offsets of an idle group were deleted, because there were too many idle groups.";
    PartitionsAdded "partitionsAdded" Info true "Partitions were added to a topic.";
    QuotaChanged "quotaChanged" Info true "A quota was set, changed or removed.";
    ReassignmentStarted "reassignmentStarted" Info true "A partition reassignment started.";
    RecordsMissing "recordsMissing" Error false "Files of a replica are missing.";
    ReplicasChanged "replicasChanged" Info true "The replicas of a partition or their order changed, or its reassignment was cancelled.";
    SchemaDeleted "schemaDeleted" Info true "Versions of a subject were deleted.";
    SchemaRegistered "schemaRegistered" Info true "A new version of a subject was registered.";
    ShareKeyHot "shareKeyHot" Warning false "Records of one key fill the window of a share partition that is ordered by key, so later records wait.";
    ShareRecordsLost "shareRecordsLost" Warning false "Records were deleted from a partition before a share group had finished them.";
    ShareStartOffsetLowered "shareStartOffsetLowered" Error false "The start offset of a share partition was beyond the end of the log, and was lowered.";
    ShareStateLost "shareStateLost" Error false "The stored state of a share partition was missing, so its group starts again at the log start offset.";
    TokenCreated "tokenCreated" Info true "A delegation token was created.";
    TokenDeleted "tokenDeleted" Info true "A delegation token was revoked or has expired.";
    TokenRenewed "tokenRenewed" Info true "The expiry time of a delegation token changed.";
    TopicCreated "topicCreated" Info true "A topic was created.";
    TopicDeleted "topicDeleted" Info true "A topic was deleted.";
    TopicRestored "topicRestored" Info true "A deleted topic was restored from the bucket.";
    TransactionAborted "transactionAborted" Info true "An open transaction was aborted, and its producer was fenced.";
    TxnMarkerWritten "txnMarkerWritten" Info true "A client wrote a transaction marker, usually to abort a hanging transaction.";
    UserChanged "userChanged" Info true "A user's SCRAM credential was changed.";
    UserCreated "userCreated" Info true "A SCRAM credential was created for a user.";
    UserDeleted "userDeleted" Info true "A user's SCRAM credential was deleted.";
    VoterChanged "voterChanged" Info true "A controller became a voter or an observer, or left the quorum.";
}

impl EventCode {
    /// The code of that name, if this version knows it.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }
}

impl fmt::Display for EventCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_code_and_no_code_has_left() {
        let page = include_str!("../../../docs/events.md");
        let table = page.split("\n## Codes").nth(1).expect("a section");
        let table = table.split("\n## ").next().expect("its text");
        let rows = table.lines().filter_map(|line| line.strip_prefix("| `"));
        let mut listed: Vec<_> = rows.filter_map(|row| row.split('`').next()).collect();
        listed.sort_unstable();
        let known: Vec<_> = EventCode::ALL.iter().map(|code| code.name()).collect();
        assert_eq!(listed, known);
    }
}
