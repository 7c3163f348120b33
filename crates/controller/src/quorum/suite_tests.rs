//! openraft's own tests of a store, on both of ours.

use std::sync::Arc;

use openraft::AnyError;
use openraft::testing::{StoreBuilder, Suite};
use storage::disk::RealDisk;
use tempfile::TempDir;

use super::durable::{DurableStore, FileStore, MemoryStore, RecoveredStore};
use super::log_store::RaftLogStore;
use super::raft_types::{StorageError, StorageIOError, TypeConfig};
use super::state_machine::MetadataStateMachine;
use super::testing::identity;

type Built<G> = Result<(G, RaftLogStore, MetadataStateMachine), StorageError>;

fn build<G>(
    guard: G,
    store: Arc<dyn DurableStore>,
    recovered: &RecoveredStore,
) -> (G, RaftLogStore, MetadataStateMachine) {
    let log = RaftLogStore::new(recovered, Arc::clone(&store));
    let state_machine = MetadataStateMachine::new(recovered, store, log.shared());
    (guard, log, state_machine.expect("a sound snapshot"))
}

struct InMemory;

impl StoreBuilder<TypeConfig, RaftLogStore, MetadataStateMachine> for InMemory {
    async fn build(&self) -> Built<()> {
        let store = Arc::new(MemoryStore::default());
        Ok(build((), store, &RecoveredStore::default()))
    }
}

struct OnDisk;

impl StoreBuilder<TypeConfig, RaftLogStore, MetadataStateMachine, TempDir> for OnDisk {
    async fn build(&self) -> Built<TempDir> {
        let dir = TempDir::new().map_err(|e| StorageIOError::read(&e))?;
        let failed = |e| StorageIOError::read(AnyError::new(&e));
        let store = dir.path().join("store");
        FileStore::format(&RealDisk, &store, &identity(1)).map_err(failed)?;
        let opened = FileStore::open(Arc::new(RealDisk), &store, &identity(1));
        let (store, recovered) = opened.map_err(failed)?;
        Ok(build(dir, Arc::new(store), &recovered))
    }
}

#[test]
fn the_store_in_memory_passes_the_suite_of_openraft() {
    Suite::test_all(InMemory).expect("a store that keeps its promises");
}

#[test]
fn the_store_on_disk_passes_the_suite_of_openraft() {
    Suite::test_all(OnDisk).expect("a store that keeps its promises");
}
