//! How a group stands, for metrics.

use metadata::MetadataImage;

use crate::offsets::Offsets;
pub use crate::offsets::Position;
use crate::record::GroupId;

/// A look at one group. Its offsets may be newer than the high watermark: no client's answer may be made of them.
#[derive(Clone, Copy, Debug)]
pub struct Standing<'a> {
    /// Its id.
    pub id: &'a GroupId,
    /// Its state, as `ListGroups` names it.
    pub state: &'static str,
    /// How many members it has.
    pub member_count: usize,
    pub(crate) offsets: &'a Offsets,
}

impl<'a> Standing<'a> {
    /// Its offsets by topic and partition, without those of deleted topics and those that say "none".
    pub fn positions(self, image: &'a MetadataImage) -> impl Iterator<Item = Position> {
        self.offsets.positions(self.id, image)
    }
}
