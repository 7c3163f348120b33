//! The events of a run, and the choice of those that it has.

use rand::RngExt as _;
use rand::rngs::StdRng;

/// Indexes of the clusters, and of the flows that leave them.
pub(super) const SOURCE: usize = 0;
pub(super) const TARGET: usize = 1;

/// Something that happens in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScenarioEvent {
    Produce,
    /// Begins a transaction in the source, or ends the open one.
    Transaction,
    Consume,
    /// Moves the group to the other cluster.
    FailOver,
    /// Waits without faults until the journal says that everything is copied.
    CatchUp,
    /// Starts the first mirror, or kills it.
    ToggleMirror,
    /// Kills the first mirror and starts another at once.
    RestartMirror,
    StopMirror,
    ToggleSecondMirror,
    ToggleOutage(usize),
    /// Loses only records that are not replicated yet.
    Election(usize),
    /// The source loses its newest records.
    UncleanElection,
    Trim(usize),
    Compact(usize),
    Recreate(usize),
    /// Another producer writes to the copy.
    ForeignRecord,
    LosePositions,
    LoseOffsetSyncs,
    /// Leaves only what MirrorMaker 2 stores of a position.
    StripPosition,
}

use ScenarioEvent as Event;

/// Each run has about half of the kinds of faults, so that each kind strikes often in some runs.
pub(super) fn choose_events(
    random: &mut StdRng,
    is_compacted: bool,
    has_equal_records: bool,
    has_topic_ids: bool,
) -> Vec<Event> {
    let mut events = vec![
        Event::Transaction,
        Event::ToggleMirror,
        Event::RestartMirror,
        Event::StopMirror,
    ];
    events.extend([
        Event::ToggleSecondMirror,
        Event::CatchUp,
        Event::StripPosition,
    ]);
    events.extend([Event::LosePositions, Event::LoseOffsetSyncs]);
    for side in [SOURCE, TARGET] {
        events.extend([Event::ToggleOutage(side), Event::Election(side)]);
        if is_compacted {
            events.extend([Event::Compact(side); 2]);
        }
        // Where records are equal, a comparison cannot tell which of them a log has lost.
        if !has_equal_records {
            events.push(Event::Recreate(side));
            if !is_compacted {
                events.extend([Event::Trim(side); 2]);
            }
        }
    }
    if !is_compacted {
        events.push(Event::ForeignRecord);
        events.extend((!has_equal_records).then_some(Event::UncleanElection));
    }
    events.retain(|_event| random.random_ratio(2, 5));
    // These combinations destroy the evidence that the mirror needs. ADR 22 lists them as limits.
    let lacks_ids = !has_topic_ids || events.contains(&Event::StripPosition);
    let trims_copy = events.contains(&Event::Trim(TARGET));
    events.retain(|event| match event {
        Event::UncleanElection => !trims_copy,
        Event::Recreate(SOURCE) => !(trims_copy && lacks_ids),
        _ => true,
    });
    if events.contains(&Event::Recreate(TARGET)) {
        events.retain(|event| *event != Event::StripPosition);
    }
    events.extend([Event::Produce; 4]);
    events.extend([
        Event::Consume,
        Event::Consume,
        Event::FailOver,
        Event::FailOver,
        Event::RestartMirror,
    ]);
    events
}
