//! Random histories of one transactional id (T1 and T3 to T6 in `docs/promises.md`).
//!
//! Producers of both protocols write, end their transactions and replace each other. Requests are late or repeated,
//! markers and their responses are late or lost, and a failover loses records above the high watermark. The model
//! knows which transaction each record belongs to, and uses none of the coordinator's rules.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::TransactionVersion::{V1, V2};
use super::*;

#[derive(Clone, Copy, Debug)]
enum Event {
    /// The producer at this index of [`World::producers`] makes a request, which arrives at once or is delayed.
    Request(usize, Intent, bool),
    /// A copy of a recent request arrives.
    LateRequest(usize),
    /// The last request also reaches the deposed coordinator, whose state is stale.
    MisdirectedRequest,
    ReplaceProducer(TransactionVersion),
    /// The high watermark advances by this many records.
    Replicate(i64),
    Marker(usize, MarkerFate),
    LateMarkerResponse,
    /// Also raises `transaction.version` to 2.
    SwapLeaders,
    /// The next coordinator lacks this many uncommitted records.
    FailOver(i64),
    FailAppend,
    SetWritable(bool),
    SetLease(bool),
    Pass(i32),
}

#[derive(Clone, Copy, Debug)]
enum Intent {
    Write(i32),
    End(Outcome),
    /// `InitProducerId` with the current epoch (KIP-360).
    Recover,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MarkerFate {
    Acknowledged,
    ResponseDelayed,
    ResponseLost,
    Lost,
}

/// A transaction as its producer sees it.
#[derive(Debug)]
struct Transaction {
    producer: ProducerIdAndEpoch,
    protocol: TransactionVersion,
    sent: BTreeSet<i32>,
    written: BTreeSet<i32>,
    requested: Option<Outcome>,
    /// From the first marker or `EndTxn` response.
    outcome: Option<Outcome>,
}

/// A request, and the index of its transaction. Only the `InitProducerId` of a new producer has none.
type Call = (Option<usize>, TransactionRequest);

/// What a partition knows about a producer id.
#[derive(Debug, Default)]
struct ProducerState {
    open_transaction: Option<usize>,
    coordinator_epoch: i32,
}

struct World {
    scene: Scene,
    /// A former coordinator that is cut off and has not resigned.
    deposed: Option<Scene>,
    /// The end (exclusive) of the records that no failover loses.
    committed_end: i64,
    /// The current transactions of the newest producer and of its predecessor, which keeps running.
    producers: [Option<usize>; 2],
    /// The protocol of the next producer.
    protocol: TransactionVersion,
    transactions: Vec<Transaction>,
    calls: Vec<Call>,
    /// By client number: each call that has arrived, and whether its producer was fenced by then.
    arrivals: Vec<(Call, bool)>,
    /// The last id and epoch that a new producer has received.
    fenced_below: ProducerIdAndEpoch,
    partitions: BTreeMap<(i32, ProducerId), ProducerState>,
    markers: Vec<TxnMarkerBatch>,
    marker_responses: Vec<(TxnMarkerBatch, ErrorCode)>,
    leaders: [Option<i32>; 2],
}

impl World {
    fn new(level: i32, epoch: i16, protocol: TransactionVersion) -> Self {
        let mut scene = Scene::new(level);
        scene.call(init(None));
        scene.set_epoch(epoch);
        Self {
            committed_end: scene.owner.partition.end(),
            scene,
            deposed: None,
            producers: [None; 2],
            protocol,
            transactions: Vec::new(),
            calls: Vec::new(),
            arrivals: Vec::new(),
            fenced_below: producer(1, epoch),
            partitions: BTreeMap::new(),
            markers: Vec::new(),
            marker_responses: Vec::new(),
            leaders: [Some(0), Some(1)],
        }
    }

    fn on(&mut self, event: Event) {
        let log = &mut self.scene.owner.partition;
        match event {
            Event::Request(index, intent, is_delayed) => {
                let call = self.next_call(self.producers[index], intent);
                self.calls.push(call.clone());
                if !is_delayed {
                    self.deliver(call);
                }
            }
            Event::LateRequest(age) => {
                if let Some(call) = self.calls.iter().nth_back(age) {
                    self.deliver(call.clone());
                }
            }
            Event::MisdirectedRequest => {
                if let (Some(deposed), Some((_, request))) = (&mut self.deposed, self.calls.last())
                {
                    deposed.ask(request.clone());
                    assert_eq!(deposed.answers(), [], "T4: a deposed coordinator responds");
                }
            }
            Event::ReplaceProducer(protocol) => {
                self.producers = [None, self.producers[0]];
                self.protocol = protocol;
            }
            Event::Replicate(count) => {
                log.high_watermark = log.end().min(log.high_watermark + count);
                self.committed_end = self.committed_end.max(log.high_watermark);
                self.scene.run(|_, _, _| ());
            }
            Event::Marker(index, fate) => self.deliver_marker(index, fate),
            Event::LateMarkerResponse => {
                if let Some((markers, code)) = self.marker_responses.pop() {
                    self.scene.answer_markers(&markers, code);
                }
            }
            Event::SwapLeaders => {
                let reject = |markers| (markers, ErrorCode::NotLeaderOrFollower);
                (self.marker_responses).extend(self.markers.drain(..).map(reject));
                self.leaders.reverse();
                self.scene.change_leaders(&self.leaders);
            }
            Event::FailOver(lost_count) => self.fail_over(lost_count),
            Event::FailAppend => log.appends_fail = true,
            Event::SetWritable(true) => log.writable = Ok(()),
            Event::SetWritable(false) => log.writable = Err(ErrorCode::CoordinatorNotAvailable),
            Event::SetLease(has_lease) => log.has_lease = has_lease,
            Event::Pass(ms) => self.scene.pass(ms),
        }
        self.take_output();
        self.check_no_marker_outlives_its_transaction();
    }

    fn next_call(&mut self, number: Option<usize>, intent: Intent) -> Call {
        let Some(transaction) = number.map(|number| &mut self.transactions[number]) else {
            return (None, init(None));
        };
        let (producer, protocol) = (transaction.producer, transaction.protocol);
        let is_flushed = !transaction.sent.is_empty() && transaction.sent == transaction.written;
        let request = match (intent, transaction.requested) {
            (Intent::Recover, _) => init(Some(producer)),
            (Intent::Write(index), None) => {
                transaction.sent.insert(index);
                TransactionRequest::Add {
                    producer,
                    partitions: partitions(&[index]),
                    protocol,
                }
            }
            (_, Some(outcome)) | (Intent::End(outcome), None) => {
                let allowed = if is_flushed { outcome } else { Abort };
                TransactionRequest::End {
                    producer,
                    outcome: *transaction.requested.get_or_insert(allowed),
                    protocol,
                }
            }
        };
        (number, request)
    }

    fn deliver(&mut self, call: Call) {
        if call.0.is_some_and(|number| self.shares_epoch(number)) {
            return;
        }
        let sender = call.0.map(|number| self.transactions[number].producer);
        let is_fenced = sender.is_some_and(|sender| sender < self.fenced_below);
        let client = u64::try_from(self.arrivals.len()).expect("few");
        let request = (ID, call.1.clone());
        self.arrivals.push((call, is_fenced));
        let _rejected =
            (self.scene).run(|runtime, log, cx| runtime.handle(log, cx, request, client));
    }

    /// Whether a later transaction of protocol v1 has the same epoch. No coordinator can tell their requests apart, so
    /// T5 does not cover the late ones.
    fn shares_epoch(&self, number: usize) -> bool {
        let (this, later) = (&self.transactions[number], &self.transactions[number + 1..]);
        this.protocol == V1 && later.iter().any(|next| next.producer == this.producer)
    }

    fn fail_over(&mut self, lost_count: i64) {
        let mut deposed = Scene::new(2);
        deposed.owner.partition.log = self.committed_log().to_vec();
        deposed.fail_over();
        deposed.commit_all();
        deposed.owner.partition.has_lease = false;
        self.deposed = Some(deposed);

        let log = &mut self.scene.owner.partition;
        log.truncate_to(self.committed_end.max(log.end() - lost_count));
        log.high_watermark = self.committed_end - 1;
        self.scene.fail_over();
    }

    fn committed_log(&self) -> &[(Bytes, Option<Bytes>)] {
        &self.scene.owner.partition.log[..usize::try_from(self.committed_end).expect("positive")]
    }

    /// Passes on the coordinator's responses and markers, and reloads the shard after a failed append.
    fn take_output(&mut self) {
        if self.scene.owner.partition.loads.pop().is_some() {
            self.scene.owner.partition.appends_fail = false;
            self.scene.load();
        }
        let sent = std::mem::take(&mut self.scene.broker().sent);
        for markers in sent {
            let (key, value) = self.committed_log().last().expect("initialized");
            let record = TransactionRecord::decode(key, value.as_ref()).expect("whole");
            let committed = record.and_then(|record| record.transaction);
            let marker = markers.marker;
            assert_eq!(
                committed.map(|known| (known.producer, known.phase)),
                Some((
                    marker.producer,
                    TransactionPhase::Prepare(marker.end.outcome)
                )),
                "T1: a marker is sent before its outcome is committed"
            );
            self.markers.push(markers);
        }
        for (client, response) in std::mem::take(&mut self.scene.owner.responses) {
            let (call, is_fenced) = self.arrivals[usize::try_from(client).expect("few")].clone();
            if let Some(response) = response {
                self.on_response(call, is_fenced, response.for_client());
            }
        }
    }

    fn on_response(&mut self, call: Call, is_fenced: bool, response: TransactionResponse) {
        use TransactionRequest::{Add, End, Init, Verify};
        use TransactionResponse::{Added, Producer, Refused, Verified};

        match (call, response) {
            ((number, _), Refused(code)) => {
                let fatal = [
                    ErrorCode::ProducerFenced,
                    ErrorCode::InvalidProducerIdMapping,
                ];
                if number == self.producers[0] && fatal.contains(&code) {
                    self.producers = [None, number];
                }
            }
            ((number, Init { current, .. }), Producer(next)) => {
                if current.is_none() {
                    assert!(next > self.fenced_below, "T4: two producers are {next}");
                    self.fenced_below = next;
                }
                self.begin_next(number, next);
            }
            (call, _) if is_fenced => panic!("T4: a fenced producer succeeds with {call:?}"),
            ((Some(number), End { outcome, .. }), Producer(next)) => {
                self.on_outcome(number, outcome);
                self.begin_next(Some(number), next);
            }
            (
                (
                    number,
                    Add {
                        producer,
                        partitions,
                        protocol: V1,
                    },
                ),
                Added,
            ) => {
                let verification = (
                    number,
                    Verify {
                        producer,
                        partitions,
                    },
                );
                self.calls.push(verification.clone());
                self.deliver(verification);
                self.take_output();
            }
            ((_, Verify { .. }), Verified(belongs)) if belongs == [false] => {}
            ((Some(number), Add { partitions, .. } | Verify { partitions, .. }), _) => {
                self.write(number, partitions[0].partition);
            }
            other => panic!("unexpected response: {other:?}"),
        }
    }

    /// The producer that is still in the `previous` transaction, if any, continues with this id and epoch.
    fn begin_next(&mut self, previous: Option<usize>, producer: ProducerIdAndEpoch) {
        let Some(current) = self
            .producers
            .iter_mut()
            .find(|number| **number == previous)
        else {
            return;
        };
        *current = Some(self.transactions.len());
        self.transactions.push(Transaction {
            producer,
            protocol: previous.map_or(self.protocol, |number| self.transactions[number].protocol),
            sent: BTreeSet::new(),
            written: BTreeSet::new(),
            requested: None,
            outcome: None,
        });
    }

    /// A leader appends the transaction's record, unless it is a duplicate.
    fn write(&mut self, number: usize, index: i32) {
        if self.shares_epoch(number) || !self.transactions[number].written.insert(index) {
            return;
        }
        let key = (index, self.transactions[number].producer.id);
        let state = self.partitions.entry(key).or_default();
        let open = state.open_transaction.replace(number);
        assert_eq!(open, None, "T5: transaction {number} joins another one");
    }

    /// Markers from one coordinator to one leader keep their order.
    fn deliver_marker(&mut self, index: usize, fate: MarkerFate) {
        let stream = |sent: &TxnMarkerBatch| (sent.leader, sent.marker.end.coordinator_epoch);
        let chosen = self.markers.iter().cycle().nth(index).map(stream);
        let Some(first) = (self.markers.iter()).position(|sent| Some(stream(sent)) == chosen)
        else {
            return;
        };
        let markers = self.markers.remove(first);
        let code = match fate {
            MarkerFate::Lost => ErrorCode::RequestTimedOut,
            _ => self.write_marker(&markers),
        };
        match fate {
            MarkerFate::ResponseDelayed => self.marker_responses.push((markers, code)),
            MarkerFate::Acknowledged => self.scene.answer_markers(&markers, code),
            _ => (self.scene).answer_markers(&markers, ErrorCode::RequestTimedOut),
        }
    }

    fn write_marker(&mut self, markers: &TxnMarkerBatch) -> ErrorCode {
        let end = markers.marker.end;
        let state = self.partitions.entry(state_key(markers)).or_default();
        if end.coordinator_epoch < state.coordinator_epoch {
            return ErrorCode::TransactionCoordinatorFenced;
        }
        state.coordinator_epoch = end.coordinator_epoch;
        if let Some(number) = state.open_transaction.take() {
            self.on_outcome(number, end.outcome);
        }
        ErrorCode::None
    }

    fn on_outcome(&mut self, number: usize, outcome: Outcome) {
        let transaction = &mut self.transactions[number];
        let first = *transaction.outcome.get_or_insert(outcome);
        assert_eq!(first, outcome, "T1, T3: two outcomes of {transaction:?}");
        assert!(
            outcome == Abort || transaction.requested == Some(Commit),
            "T5: an unrequested commit of {transaction:?}"
        );
    }

    /// In protocol v1, such a marker would end the next transaction, unless its coordinator epoch is fenced.
    fn check_no_marker_outlives_its_transaction(&self) {
        let shard = self.scene.owner.runtime.loaded_shard().expect("loaded");
        if let Some(TransactionPhase::Prepare(_)) = shard.table().get(ID).map(|known| known.phase) {
            return;
        }
        for markers in &self.markers {
            let state = self.partitions.get(&state_key(markers));
            let epoch = markers.marker.end.coordinator_epoch;
            let is_fenced = state.is_some_and(|state| epoch < state.coordinator_epoch);
            assert!(is_fenced, "T5: complete before {markers:?} has arrived");
        }
    }

    /// The producers and the faults stop.
    fn check_every_transaction_ends(&mut self) {
        self.on(Event::SetWritable(true));
        self.scene.owner.partition.appends_fail = false;
        for ms in [1000, 1000, TIMEOUT_MS, 1000] {
            self.on(Event::Pass(ms));
            self.on(Event::Replicate(1000));
            while !(self.markers.is_empty() && self.marker_responses.is_empty()) {
                self.on(Event::Marker(0, MarkerFate::Acknowledged));
                self.on(Event::LateMarkerResponse);
            }
        }
        let mut states = self.partitions.iter();
        let open = states.find(|(_, state)| state.open_transaction.is_some());
        assert!(open.is_none(), "T6: a hanging transaction in {open:?}");
        self.scene.ask(init(None));
        self.scene.settle();
        let responses = self.scene.answers();
        let is_served = matches!(responses[..], [TransactionResponse::Producer(_)]);
        assert!(is_served, "T6: a new producer gets {responses:?}");
    }
}

/// Each broker leads one partition.
fn state_key(markers: &TxnMarkerBatch) -> (i32, ProducerId) {
    (markers.partitions[0].partition, markers.marker.producer.id)
}

fn event() -> impl Strategy<Value = Event> {
    let intent = prop_oneof![
        20 => (0..2).prop_map(Intent::Write),
        8 => select(&[Commit, Commit, Abort][..]).prop_map(Intent::End),
        1 => Just(Intent::Recover),
    ];
    let fate = prop_oneof![
        6 => Just(MarkerFate::Acknowledged),
        2 => Just(MarkerFate::ResponseDelayed),
        1 => select(&[MarkerFate::ResponseLost, MarkerFate::Lost][..]),
    ];
    let sometimes = || prop::bool::weighted(0.15);
    let fault = prop_oneof![
        3 => (0..3_i64).prop_map(Event::FailOver),
        3 => Just(Event::SwapLeaders),
        1 => select(&[V1, V2][..]).prop_map(Event::ReplaceProducer),
        1 => Just(Event::FailAppend),
        1 => Just(Event::MisdirectedRequest),
        1 => sometimes().prop_map(|is_down| Event::SetWritable(!is_down)),
        1 => sometimes().prop_map(|is_lost| Event::SetLease(!is_lost)),
        1 => select(&[TIMEOUT_MS, TIMEOUT_MS, 3_600_000][..]).prop_map(Event::Pass),
    ];
    prop_oneof![
        10 => (sometimes(), intent, sometimes())
            .prop_map(|(is_old, intent, is_delayed)| Event::Request(is_old.into(), intent, is_delayed)),
        3 => (0..12_usize).prop_map(Event::LateRequest),
        10 => (1..4_i64).prop_map(Event::Replicate),
        8 => (0..4_usize, fate).prop_map(|(index, fate)| Event::Marker(index, fate)),
        2 => Just(Event::LateMarkerResponse),
        2 => select(&[10, 100, 1000][..]).prop_map(Event::Pass),
        4 => fault,
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(80) })]

    #[test]
    fn transactions_end_with_one_outcome_despite_late_requests_and_failovers(
        level in 0..=2,
        epoch in select(&[0, i16::MAX - 4][..]),
        protocol in select(&[V1, V2][..]),
        events in prop::collection::vec(event(), 1..400),
    ) {
        let mut world = World::new(level, epoch, protocol);
        for event in events {
            world.on(event);
        }
        world.check_every_transaction_ends();
    }
}
