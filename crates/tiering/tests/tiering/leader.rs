//! A leader that carries out the archiver's actions at once, and writes a transcript of them.

use std::collections::BTreeMap;

use bytes::Bytes;
use metadata::{RemoteObjectId, TieredState, TieringMode};
use tiering::{
    ArchiverAction, ArchiverInput, LocalLogView, LocalSegment, PartitionArchiver, RemoteManifest,
    RemoteObject, RemoteSegment, RetentionLimits, SegmentUpload, TieringPolicy, UploadedSegment,
};
use types::{LeaderEpoch, Offset, TimestampMs, TopicId};

pub(crate) const DELETE_DELAY_MS: i64 = 1_000;
const ACTIONS_MAX: usize = 300;

/// Each record has one byte.
pub(crate) struct TestLeader {
    pub(crate) archiver: PartitionArchiver,
    epoch: LeaderEpoch,
    pub(crate) state: Option<TieredState>,
    pub(crate) log: LocalLogView,
    pub(crate) policy: TieringPolicy,
    pub(crate) bucket: BTreeMap<RemoteObject, Bytes>,
    pub(crate) is_bucket_down: bool,
    pub(crate) owns_ancestors: bool,
    pub(crate) compacted_below: Offset,
    pub(crate) now_ms: TimestampMs,
}

impl TestLeader {
    /// A leader with closed segments of these sizes.
    pub(crate) fn new(sizes: &[Offset]) -> Self {
        let mut leader = Self {
            archiver: PartitionArchiver::new(TopicId::ZERO, 1, LeaderEpoch(0)),
            epoch: LeaderEpoch(0),
            state: None,
            log: LocalLogView::default(),
            policy: TieringPolicy {
                mode: Some(TieringMode::Tiered),
                uploads: true,
                retention: RetentionLimits::default(),
                local_retention: RetentionLimits::default(),
                copy_lag: RetentionLimits::ZERO,
                roll_ms: 100_000,
                erasure_ms: 1_000_000,
                retention_check_ms: 5_000,
                delete_delay_ms: DELETE_DELAY_MS,
                backoff_ms: 10,
                backoff_ms_max: 30,
                merged_bytes_max: 0,
                page_segments: 3,
            },
            bucket: BTreeMap::new(),
            is_bucket_down: false,
            owns_ancestors: false,
            compacted_below: 0,
            now_ms: 0,
        };
        leader.roll();
        leader.add_segments(sizes);
        leader
    }

    /// The same after all uploads and deletions.
    pub(crate) fn settled(sizes: &[Offset]) -> Self {
        let mut leader = Self::new(sizes);
        leader.settle();
        leader
    }

    pub(crate) fn reelect(&mut self, generation: i64) {
        self.epoch.0 += 1;
        self.archiver = PartitionArchiver::new(TopicId::ZERO, generation, self.epoch);
    }

    pub(crate) fn append(&mut self, count: Offset) {
        let active = self.log.segments.last_mut().expect("an active segment");
        if active.bytes == 0 {
            self.log.first_ms = Some(self.now_ms);
        }
        active.end_offset += count;
        active.bytes += count.unsigned_abs();
        active.newest_ms = self.now_ms;
        self.log.modified_ms = self.now_ms;
        self.log.high_watermark = active.end_offset;
        self.log.stable_offset = active.end_offset;
    }

    pub(crate) fn roll(&mut self) {
        let end_offset = self.log.segments.last().map_or(0, |last| last.end_offset);
        self.log.segments.push(LocalSegment {
            base_offset: end_offset,
            end_offset,
            bytes: 0,
            newest_ms: self.now_ms,
        });
    }

    pub(crate) fn add_segments(&mut self, sizes: &[Offset]) {
        for size in sizes {
            self.append(*size);
            self.roll();
        }
    }

    pub(crate) fn delete_records(&mut self, offset: Offset) {
        self.state = self.state.map(|state| state.starting_at(offset));
    }

    pub(crate) fn manifest(&self) -> RemoteManifest {
        self.load(
            self.state
                .and_then(|state| state.manifest)
                .expect("a committed manifest"),
        )
    }

    fn load(&self, id: RemoteObjectId) -> RemoteManifest {
        let head = &self.bucket[&RemoteObject::Manifest(id)];
        let pages = RemoteManifest::pages_of(head).expect("a manifest");
        let pages: Vec<_> = pages.iter().map(|page| self.bucket[page].clone()).collect();
        RemoteManifest::decode(head, &pages).expect("a manifest")
    }

    /// Runs until the delayed deletions are done.
    pub(crate) fn settle(&mut self) {
        self.run();
        self.run_after(DELETE_DELAY_MS);
    }

    pub(crate) fn run_after(&mut self, ms: i64) -> String {
        self.now_ms += ms;
        self.run()
    }

    /// Runs until nothing is due.
    pub(crate) fn run(&mut self) -> String {
        let lines: Vec<_> = std::iter::from_fn(|| self.step())
            .take(ACTIONS_MAX)
            .collect();
        assert!(lines.len() < ACTIONS_MAX, "the archiver spins: {lines:?}");
        lines.join(", ")
    }

    pub(crate) fn step(&mut self) -> Option<String> {
        let (state, log, policy) = (self.state, self.log.clone(), self.policy);
        let input = ArchiverInput {
            state: state.as_ref(),
            log: &log,
            policy: &policy,
            owns_ancestors: self.owns_ancestors,
            now_ms: self.now_ms,
        };
        let action = self.archiver.next_action(&input)?;
        if self.is_bucket_down && action.needs_bucket() {
            self.archiver.on_failed(&action, &policy, self.now_ms);
            return Some("failed".into());
        }
        Some(self.perform(action, &input))
    }

    fn perform(&mut self, action: ArchiverAction, input: &ArchiverInput<'_>) -> String {
        match action {
            ArchiverAction::Propose(next) => {
                assert_eq!(next.sequence, self.state.unwrap_or_default().sequence + 1);
                self.state = Some(next);
                format!("{:?} {}..{}", next.mode, next.start_offset, next.end_offset)
            }
            ArchiverAction::Roll => {
                self.roll();
                "roll".into()
            }
            ArchiverAction::TrimLocal(offset) => {
                self.log.start_offset = offset;
                format!("trim {offset}")
            }
            ArchiverAction::LoadManifest(id)
                if !self.bucket.contains_key(&RemoteObject::Manifest(id)) =>
            {
                let manifests = self
                    .bucket
                    .keys()
                    .filter(|object| matches!(object, RemoteObject::Manifest(_)));
                let later = manifests.max().map(|newest| self.load(newest.id()));
                if !self.archiver.on_manifest_lost(input)
                    && !later.is_some_and(|later| self.archiver.on_later_manifest(later, input))
                {
                    self.archiver.on_failed(&action, input.policy, self.now_ms);
                }
                "lost".into()
            }
            ArchiverAction::LoadManifest(id) => {
                self.archiver.on_manifest_loaded(self.load(id));
                "load".into()
            }
            ArchiverAction::Upload(uploads) => {
                let done: Vec<_> = uploads.iter().map(|upload| self.upload(upload)).collect();
                self.archiver.on_uploaded(&done, input);
                let ranges = uploads.iter().map(|upload| format!("{:?}", upload.offsets));
                format!("upload {}", Vec::from_iter(ranges).join(" "))
            }
            ArchiverAction::WriteManifest(objects) => {
                self.bucket.extend(objects);
                self.archiver.on_manifest_written();
                "manifest".into()
            }
            ArchiverAction::List => {
                self.archiver
                    .on_listed(&Vec::from_iter(self.bucket.keys().copied()), input);
                "list".into()
            }
            ArchiverAction::Delete(objects) => {
                self.bucket.retain(|object, _| !objects.contains(object));
                self.archiver.on_deleted(&objects);
                format!("delete {}", objects.len())
            }
        }
    }

    fn upload(&mut self, upload: &SegmentUpload) -> UploadedSegment {
        let (base_offset, end_offset) = (upload.offsets.start, upload.offsets.end);
        let sources = self
            .log
            .segments_from(base_offset)
            .iter()
            .filter(|local| local.end_offset <= end_offset);
        let sizes = sources.map(|local| local.bytes.min(local.end_offset.abs_diff(base_offset)));
        let segment = RemoteSegment {
            id: upload.id,
            base_offset,
            end_offset,
            bytes: sizes.sum(),
            max_timestamp: upload.newest_ms - 1,
            newest_ms: upload.newest_ms,
        };
        for object in [segment.log(), segment.index()] {
            assert_eq!(
                self.bucket.insert(object, Bytes::new()),
                None,
                "a name is reused"
            );
        }
        UploadedSegment {
            segment,
            epochs: vec![(self.epoch, base_offset)],
            last_epoch: self.epoch,
            has_gaps: base_offset < self.compacted_below,
        }
    }
}
