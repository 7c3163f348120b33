//! The simulator detects each deliberate mistake.
//!
//! `cargo xtask mutants` runs this with the mutants of the product. Other builds have only those of the simulator's models.
//! Any change to the code can change what a seed does, so a known seed is only the first one that the search tries.

use std::sync::atomic::{AtomicUsize, Ordering};

use sim::mutant::Mutant;
use sim::run::{RunOptions, run};

/// The last seed of the search for a mutant that at least one seed in a hundred detects. At that rate, the search misses
/// with a probability of less than one in a million.
const FREQUENT_SEEDS: u64 = 1_500;
/// The same for one seed in three thousand.
#[cfg(mutants)]
const INFREQUENT_SEEDS: u64 = 45_000;

/// Mutants of the models that have needed more than a hundred seeds, so that a search can take too long for `make test`.
const INFREQUENT: &[&str] = &[
    "glue::AnswerBeforeImage",
    "glue::BootIdStoredTooEarly",
    "glue::FailedSyncForgotten",
    "glue::LateLoadKept",
    "glue::LateOffsetsOfFirstProtocol",
    "glue::LateRecordOfFirstProtocol",
    "glue::LogByName",
    "glue::MarkerDeletionNotSynced",
    "glue::NewBootIsProcessCrash",
    "glue::ProducersNotRolledBack",
    "glue::TopicNameTakenOver",
    "glue::TopicNewsForgotten",
];

/// A seed that has detected the mutant.
const KILLERS: &[(&str, u64)] = &[
    ("replication::NoMaximalIsr", 3),
    ("replication::HighWatermarkIgnoresMinIsr", 27),
    ("replication::NoTruncationByEpoch", 10),
    ("replication::NoEpochStartRule", 72),
    ("replication::ProgressBeforeReconciled", 10),
    ("replication::HandOverForgotten", 2),
    ("replication::BrokenStreamForgotten", 2),
    ("replication::FollowerIgnoresEpoch", 139),
    ("replication::LeaderShrinksAlone", 2),
    ("replication::RollbackOnTimeout", 38),
    ("replication::LeaderCountsUnsynced", 10),
    ("replication::FollowerAcksUnsynced", 69),
    ("metadata::NoElr", 14),
    ("metadata::ElrNotCleared", 10),
    ("metadata::ElectFenced", 3),
    ("metadata::LossyKeptInElr", 260),
    ("controller::StalePartitionEpoch", 67),
    ("controller::FencedMember", 75),
    ("controller::CleanClaimBelieved", 277),
    ("glue::AckBeforeWrite", 61),
    ("glue::EpochsNotTruncated", 53),
    ("glue::ProducersNotRolledBack", 312),
    ("glue::FollowerReadAboveHighWatermark", 19),
    ("glue::DurableCountsUnsynced", 7),
    ("glue::MarkerDeletionNotSynced", 116),
    ("glue::MarkerNotDeleted", 3),
    ("glue::AnswerBeforeImage", 6034),
    ("glue::BootIdStoredTooEarly", 400),
    ("glue::NewBootIsProcessCrash", 270),
    ("glue::LogByName", 111),
    ("glue::VoteNotSynced", 15),
    ("glue::AppendNotSynced", 14),
    ("glue::PurgeBeforeSync", 23),
    ("controller::RemovalKeepsLeaderEpoch", 38),
    ("glue::FormerProcessGoesOn", 134),
    ("glue::AnyClusterBelieved", 7),
    ("glue::FailedSyncForgotten", 1233),
    ("glue::MarkerUsedByFailedStart", 22),
    ("controller::WishToJoinForgotten", 35),
    ("storage::ClockOfLastWriteBelieved", 4),
    ("glue::FullDiskEndsStart", 63),
    ("coordinator::AnswerBeforeCommit", 1),
    ("coordinator::ServeBeforeLoaded", 9),
    ("coordinator::OldGenerationCommits", 413),
    ("coordinator::AssignBeforeRevoked", 2),
    ("glue::ShardSurvivesResignation", 2),
    ("glue::LoadToHighWatermark", 2),
    ("glue::LateLoadKept", 33),
    ("glue::TopicNewsForgotten", 643),
    ("transactions::AddConfirmedEarly", 1),
    ("transactions::EndConfirmedEarly", 1),
    ("transactions::PrepareNotResumed", 1),
    ("transactions::NextBeforeLastMarker", 1),
    ("transactions::MarkerRetryRejected", 1),
    ("transactions::AbortKeepsEpoch", 1),
    ("transactions::EndKeepsEpoch", 1),
    ("transactions::InitKeepsEpoch", 1),
    ("transactions::OldEpochServed", 1),
    ("transactions::PendingShownEarly", 1),
    ("transactions::PendingKeptOnAbort", 1),
    ("transactions::PendingNotLoaded", 1),
    ("transactions::UnstableShown", 11),
    ("transactions::StableAtAppend", 1),
    ("transactions::OpenProducerExpires", 2),
    ("transactions::AbortedSearchEndsEarly", 1),
    ("transactions::AbortedRecordWinsKey", 2),
    ("transactions::MarkerRemovedEarly", 2),
    ("transactions::MarkerBeforePrepare", 1),
    ("transactions::ServeBeforeLoaded", 1),
    ("transactions::NoTimeout", 1),
    ("transactions::MarkerDuringVerification", 2336),
    ("transactions::CoordinatorEpochNotChecked", 994),
    ("glue::NoVerification", 15),
    ("glue::CompactionAboveStable", 2),
    ("glue::SnapshotForgetsTransactions", 1),
    ("glue::LateEndOfFirstProtocol", 87),
    ("glue::LateOffsetsOfFirstProtocol", 173),
    ("glue::LateRecordOfFirstProtocol", 2016),
    ("glue::TopicNameTakenOver", 2584),
    ("quorum::VoteNotSynced", 2),
    ("quorum::LogNotSynced", 1),
    ("quorum::FilesNotSynced", 3),
    ("quorum::PurgeBeforeSnapshot", 1),
    ("quorum::TruncateBeforeMark", 100),
    ("quorum::CachedLogBelieved", 2),
    ("quorum::CachedVoteBelieved", 43),
    ("quorum::NamesNotSynced", 323),
    ("quorum::ReturnsWithVote", 15),
    ("quorum::FormerLeaderGoesOn", 1),
    ("quorum::LossForgotten", 7),
    ("quorum::LossNotMadeGood", 4),
    ("quorum::ReplacementForgotten", 1),
    ("quorum::LiveLeaderDeposed", 30),
    ("recovery::EmptiedLogLoses", 545),
    ("recovery::LaterEpochWinsRestore", 117),
    ("recovery::LaterEpochWinsPowerCut", 1075),
    ("recovery::NewBrokersNotAwaited", 212),
    ("recovery::FormerReplicasSuffice", 136),
    ("recovery::StrayKeptByReusedName", 151),
    ("recovery::OrphanedOffsetsKept", 132),
    ("recovery::PartitionAddedBeforeOffsets", 113),
    ("recovery::ReplacedDiskUnnoticed", 18),
    ("recovery::AddedPartitionReusesEpochs", 399),
    ("recovery::LossCountedFromLogEnd", 1597),
    ("recovery::StrayForgetsLogStart", 1846),
    ("recovery::DisplacedLogNotNoted", 171),
    ("recovery::DurableTopicWaits", 38),
    ("recovery::ReturnedStrayNotRecovered", 1721),
    ("delivery::StartOffsetNotWritten", 60),
    ("delivery::AnswerBeforeCommit", 2),
    ("delivery::HolesTakenForDone", 2),
    ("delivery::ArchivedBeforeDeadLetter", 4),
    ("delivery::AbortedRecordsAcquired", 1),
    ("glue::ShareReadDoesNotFence", 1),
    ("tiering::TrimBeforeCommit", 1),
    ("tiering::CommitWithoutEpoch", 21),
    ("tiering::DeleteBeforeCommit", 1),
    ("tiering::UploadAboveLastStableOffset", 1),
    ("tiering::StartAtWithoutProducers", 8),
    ("tiering::LeadWithoutRepair", 3),
    ("tiering::DivergedLogLeads", 167),
    ("tiering::CompactedCopyContinued", 3),
    ("tiering::BytesCountedTwice", 1),
    ("tiering::RehearsalDeletes", 1),
    ("tiering::FailedUploadForgotten", 3),
    ("glue::LockedOutLeaderWrites", 6),
    ("glue::LockedOutLeaderTrims", 62),
    ("glue::NewAddressOwnsBucket", 6),
    ("glue::NoDeletionHold", 53),
    ("glue::TakeOverWithoutSeal", 15),
    ("glue::FullFollowerWaits", 13),
    ("glue::SwitchOffIgnoresStarts", 19),
    ("glue::LeaderStartAlwaysAdopted", 19),
    ("glue::OngoingMovesNotCounted", 1),
    ("glue::StaleProposalAccepted", 6),
    ("glue::NoStormGuard", 6),
    ("glue::OperatorMoveCancelled", 3),
    ("glue::ForecastCountsDeadVoters", 64),
];

/// Mistakes that need hundreds or thousands of seeds: `sim --mutants` hunts them.
const RARE: &[&str] = &[
    "replication::NoBrokerEpochAtLeader",
    "replication::PositionCountsUnsynced",
    "controller::NoBrokerEpochCheck",
    "glue::AnswerBeforeCommit",
    // A coordinator that is cut off and still answers shows old offsets only if no member commits there any more: the
    // first commit that it cannot replicate holds back all later answers to the group.
    "glue::NoLease",
    // No seed has shown these three yet. Each needs a late message that meets a change of leader, or a lost marker.
    "transactions::CutOffCoordinatorAnswers",
    "transactions::OldAnswerCounts",
    "transactions::LateMarkerEndsNext",
];

fn is_frequent(name: &str) -> bool {
    name.starts_with("glue::") && !INFREQUENT.contains(&name)
}

/// A seed that violates an invariant with the mutant and none without it, and that invariant.
fn search(name: &str, known: u64, last_seed: u64) -> Option<(u64, &'static str)> {
    let mutant = Mutant::named(name).expect("a mutant of that name");
    std::iter::once(known)
        .chain(1..=last_seed)
        .find_map(|seed| {
            let violation = |active| {
                let options = RunOptions {
                    seed,
                    mutant: active,
                    scene: mutant.scene(),
                    ..RunOptions::default()
                };
                run(&options).violation
            };
            let invariant = violation(Some(mutant))?.invariant;
            violation(None).is_none().then_some((seed, invariant))
        })
}

#[test]
fn frequent_mutants_are_detected() {
    assert_detected(is_frequent, FREQUENT_SEEDS);
}

#[cfg(mutants)]
#[test]
fn infrequent_mutants_and_those_of_the_product_are_detected() {
    assert_detected(|name| !is_frequent(name), INFREQUENT_SEEDS);
}

#[expect(clippy::print_stdout, reason = "shows the seeds to record")]
fn assert_detected(is_selected: fn(&str) -> bool, last_seed: u64) {
    let next = AtomicUsize::new(0);
    let work = || {
        let mut survivors = Vec::new();
        while let Some((name, known)) = KILLERS.get(next.fetch_add(1, Ordering::Relaxed)) {
            if !is_selected(name) {
                continue;
            }
            match search(name, *known, last_seed) {
                Some((seed, invariant)) => println!("{name}: seed {seed}: {invariant}"),
                None => survivors.push(*name),
            }
        }
        survivors
    };
    let (one, other) = std::thread::scope(|scope| {
        let other = scope.spawn(work);
        (work(), other.join().expect("the other half ran"))
    });
    let survivors = [one, other].concat();
    assert!(survivors.is_empty(), "survived: {survivors:?}");
}

#[test]
fn every_mistake_has_a_seed_or_is_known_to_be_rare() {
    for mutant in Mutant::all() {
        let name = mutant.to_string();
        let is_known = KILLERS.iter().any(|(known, _)| *known == name);
        assert!(
            is_known || RARE.contains(&&*name),
            "{name}: find a seed for it"
        );
    }
}
