//! Ids and lists of nodes, as the fields of metadata records hold them.

use metadata::v1;
use types::{NodeId, Uuid};

/// A new random id.
pub(crate) fn new_uuid(random: &mut dyn rand::Rng) -> Uuid {
    loop {
        let mut bytes = [0; 16];
        random.fill_bytes(&mut bytes);
        // One id in 64 would be printed with a leading dash. It is replaced.
        if let Some(id) = Uuid::from_random(bytes) {
            return id;
        }
    }
}

pub(super) fn id_bytes(id: Uuid) -> bytes::Bytes {
    bytes::Bytes::copy_from_slice(id.as_bytes())
}

pub(super) fn node_list(nodes: &[NodeId]) -> v1::NodeList {
    nodes.to_vec().into()
}
