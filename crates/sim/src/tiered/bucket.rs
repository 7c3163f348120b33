//! The bucket: a map whose requests fail, lose their response, or take effect after their sender has given up.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use metadata::RemoteObjectId;
use tiering::{RemoteManifest, RemoteObject, RemoteSegment, RemoteSegmentIndex};
use types::TimestampMs;

use super::world::TieringWorld;

#[derive(Debug)]
pub(super) enum BucketRequest {
    Put(RemoteObject, Bytes),
    Delete(Vec<RemoteObject>),
    /// Writes a marker or a seal.
    PutEmpty(String),
    DeleteEmpty(Vec<String>),
    /// A download or a listing.
    Read,
}

#[derive(Debug, Default)]
pub(super) struct SimBucket {
    pub(super) objects: BTreeMap<RemoteObject, Bytes>,
    /// The names of the markers and seals.
    pub(super) empty_objects: BTreeSet<String>,
    pub(super) down_until_ms: TimestampMs,
    /// The number of requests for the partition's objects.
    pub(super) request_count: u64,
    /// The objects that the owner's committed manifest names.
    pub(super) committed: BTreeSet<RemoteObject>,
    /// The objects that no commit has named and no listing has found since their write, and whether that was late.
    pub(super) unlisted: BTreeMap<RemoteObject, bool>,
    /// Everything that was ever written.
    written: BTreeMap<RemoteObject, Bytes>,
    late: Vec<(TimestampMs, BucketRequest)>,
}

impl SimBucket {
    /// `None` if an object that the manifest names is missing.
    pub(super) fn manifest(&self, id: RemoteObjectId) -> Option<RemoteManifest> {
        let head = self.objects.get(&RemoteObject::Manifest(id))?;
        let pages = RemoteManifest::pages_of(head).expect("a valid manifest");
        let pages: Option<Vec<_>> = pages
            .iter()
            .map(|page| self.objects.get(page).cloned())
            .collect();
        let manifest =
            RemoteManifest::decode(head, &pages?).expect("a manifest has no overlap or hole");
        let mut named = manifest
            .segments
            .iter()
            .flat_map(|segment| [segment.log(), segment.index()]);
        named
            .all(|object| self.objects.contains_key(&object))
            .then_some(manifest)
    }

    pub(super) fn greatest_manifest(&self) -> Option<RemoteObjectId> {
        let manifest = self
            .objects
            .keys()
            .rfind(|object| matches!(object, RemoteObject::Manifest(_)));
        manifest.map(|object| object.id())
    }

    pub(super) fn index(&self, segment: &RemoteSegment) -> RemoteSegmentIndex {
        RemoteSegmentIndex::decode(&self.objects[&segment.index()]).expect("a valid index")
    }
}

impl TieringWorld<'_> {
    /// Sends a request for the partition's objects.
    pub(super) fn request(&mut self, request: BucketRequest) -> bool {
        self.bucket.request_count += 1;
        self.send(request)
    }

    /// Returns whether the sender sees a success.
    pub(super) fn send(&mut self, request: BucketRequest) -> bool {
        if self.now_ms() < self.bucket.down_until_ms {
            return false;
        }
        let succeeds = !self.random.per_mille(self.loss);
        if succeeds || self.random.one_in(3) {
            self.land(request, false);
        } else if self.random.one_in(2) {
            self.delay(request);
        }
        succeeds
    }

    pub(super) fn delay(&mut self, request: BucketRequest) {
        let due_ms = self.later_ms();
        self.bucket.late.push((due_ms, request));
    }

    pub(super) fn land_late_requests(&mut self) {
        let now_ms = self.now_ms();
        let due = self
            .bucket
            .late
            .extract_if(.., |(due_ms, _)| *due_ms <= now_ms);
        for (_, request) in Vec::from_iter(due) {
            match request {
                BucketRequest::Put(..) => self.count("late write"),
                BucketRequest::Delete(_) => self.count("late deletion"),
                _ => {}
            }
            self.land(request, true);
        }
    }

    fn land(&mut self, request: BucketRequest, is_late: bool) {
        match request {
            BucketRequest::Put(object, bytes) => {
                let former = self.bucket.written.insert(object, bytes.clone());
                if former.is_some_and(|former| former != bytes) {
                    if self.has_had_twin {
                        return self.end_at("limit: a twin and the original write the same name");
                    }
                    self.violate("no name has two contents", format_args!("{object:?}"));
                }
                self.bucket.objects.insert(object, bytes);
                self.bucket.unlisted.insert(object, is_late);
            }
            BucketRequest::Delete(objects) => {
                for object in objects {
                    if self.bucket.committed.contains(&object) {
                        if self.is_twin_undisputed() {
                            return self.end_at("limit: a twin replaces a restarted original");
                        }
                        self.violate("committed objects stay", format_args!("{object:?}"));
                    }
                    self.bucket.objects.remove(&object);
                }
            }
            BucketRequest::PutEmpty(name) => drop(self.bucket.empty_objects.insert(name)),
            BucketRequest::DeleteEmpty(names) => {
                let objects = &mut self.bucket.empty_objects;
                objects.retain(|name| !names.contains(name));
            }
            BucketRequest::Read => {}
        }
    }
}
