//! The faults, events and statistics of a drill, which fails nodes while records are produced and consumed.

mod analysis;
mod event;
mod faults;

pub use analysis::{
    ChartBucket, DrillAnalysis, DrillGap, DrillRecording, FaultGap, InjectedFault,
    LatencyPercentiles, PartitionStatistics, PhaseLatencies, failover, longest, ms,
};
pub use event::{DrillEvent, DrillEventKind};
pub use faults::{CorruptedBatch, NodeIsolation, cut_power, damage_indexes, remove_log_files};
