//! Copies records, each one once, without transactions.
//!
//! With `preserve.offsets`, a `MirrorAppend` names the end that the copy must have, and that end is the position.
//!
//! Otherwise, a broker appends a batch of an idempotent producer only if its sequence follows that of the batch before. A mirror
//! goes on as the producer that wrote the last batch of the copy, with the sequence after it. So the append is
//! conditional: if another batch got there first, such as a late one of a mirror that was killed, the broker refuses this
//! one or knows it as a duplicate.
//!
//! That needs all mirrors to give a record the same sequence. After the source has deleted uncopied records, they would
//! not, so the copy continues with a new producer epoch, which fences the batches of the old one.
//!
//! ```text
//!            ┌──────────────────────── any error ◀─────────────────────────┐
//!            ▼                                                              │
//! resume: compare the end of the target ─▶ copy: fetched ─▶ packed ─▶ sent ─▶ acknowledged
//!         with the source
//! ```
//!
//! `resume`, `fetch_window`, the packers and `partition_copy` know no sockets and no clocks. `start`, `copier` and
//! `delivery` do their requests.

mod bounds_check;
mod copier;
mod delivery;
mod fetch_window;
mod outbound;
mod pack;
mod partition_copy;
mod resume;
mod same_offset_pack;
mod start;

pub(crate) use copier::FlowCopier;
pub(crate) use resume::MirrorProducerIds;
