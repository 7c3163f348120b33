//! What a drill shows: nodes are struck down while records are written and read, and the events and figures say what
//! came of it.

mod analysis;
mod event;
mod faults;

pub use analysis::{
    ChartBucket, DrillAnalysis, DrillGap, DrillRecording, InjectedFault, LatencyPercentiles,
    PartitionStatistics, PhaseLatencies, longest, ms,
};
pub use event::{DrillEvent, DrillEventKind};
pub use faults::{CorruptedBatch, NodeIsolation};
