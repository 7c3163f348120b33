//! Groups on a broker: it hosts the real [`HostedShard`] of each partition of their log that it leads, and carries
//! out what that asks for.

use coordinator::host::{self, HostedShard, Pauses, Refusal};
use coordinator::{Answer, Caller, Context, Entry, Loader, Now, Places, Record};
use metadata::Delta;
use protocol::records::Marker;
use storage::Admission;
use types::{ErrorCode, LeaderEpoch, NodeId, Offset, ProducerIdAndEpoch};

use super::{Client, Hosted, OFFSETS};
use crate::client::client_of;
use crate::draw::ms;
use crate::event::Timer;
use crate::log::Part;
use crate::message::{Key, Message, Question};
use crate::mutant::{self, Glue};
use crate::say;
use crate::transaction::FIRST_READER;
use crate::world::World;

/// A tenth of the product's, like all times of groups here.
const PAUSES: Pauses = Pauses {
    grace: ms(500),
    retry_after: ms(20),
};

/// A broker, as one of its shards sees it.
struct Broker<'w> {
    world: &'w mut World,
    id: NodeId,
    key: Key,
    led_since: LeaderEpoch,
    /// Why the offsets that are being committed may join a transaction, and its number in the ledger.
    admitted: Option<(Admission, usize)>,
}

impl host::Host for Broker<'_> {
    type Client = Client;

    fn may_write(&mut self) -> Result<(), Refusal> {
        self.world.may_write(self.id, self.key, self.led_since)
    }

    fn surely_leads(&mut self) -> bool {
        self.world.has_lease(self.id) || mutant::is(Glue::NoLease)
    }

    fn append(&mut self, records: &[Record], _now: Now) -> Option<Offset> {
        self.world
            .append_batch(self.id, self.key, self.led_since, records)
    }

    fn append_in_transaction(
        &mut self,
        records: &[Record],
        producer: ProducerIdAndEpoch,
        _now: Now,
    ) -> Result<Offset, ErrorCode> {
        let admitted = self.admitted.ok_or(ErrorCode::InvalidTxnState)?;
        let shard = (self.id, self.key, self.led_since);
        self.world
            .append_pending(shard, records, producer, admitted)
    }

    fn load(&mut self) {
        self.world.load_groups(self.id, self.key, self.led_since);
    }

    fn answer(&mut self, client: Client, answer: Answer) {
        let Client {
            id: client,
            number,
            request,
        } = client;
        match client_of(client) >= FIRST_READER {
            true => self
                .world
                .truth
                .on_position_shown(self.id, &request, &answer),
            false => self
                .world
                .check_group_answer(self.id, self.key, &request, &answer),
        }
        self.world.answer_group(self.id, client, number, answer);
    }

    fn send_away(&mut self, client: Client) {
        let answer = Refusal::NotHere.answer(&client.request);
        self.world
            .answer_group(self.id, client.id, client.number, answer);
    }

    /// A few that wait in vain do no harm here.
    fn is_gone(_client: &Client) -> bool {
        false
    }
}

impl World {
    /// What time it is for the coordinators of a broker.
    #[must_use]
    pub fn now_at(&self, id: NodeId) -> Now {
        Now {
            monotonic: self.now,
            wall_ms: self.wall_ms(id),
        }
    }

    /// Whether no other broker can lead this one's partitions without it knowing.
    pub fn has_lease(&mut self, id: NodeId) -> bool {
        let now = self.now;
        let broker = self.broker(id);
        let image_offset = broker.image.offset();
        broker.groups.lease.holds(now, image_offset)
    }

    /// Shows something to a shard, if it is here; then answers leave, and its next deadline is noted.
    fn visit(
        &mut self,
        id: NodeId,
        key: Key,
        act: impl FnOnce(&mut HostedShard<Client>, &mut Broker<'_>, &Context<'_>),
    ) {
        // Out of the map meanwhile: what follows from an append waits until the shard knows of it.
        let Some(mut hosted) = self.broker(id).groups.hosted.remove(&key) else {
            return;
        };
        let image = self.broker(id).image.clone();
        let settings = self.plan.groups.as_ref().map(|it| it.settings.clone());
        let at = Context {
            now: self.now_at(id),
            image: &image,
            settings: &settings.unwrap_or_default(),
        };
        let mut broker = Broker {
            world: self,
            id,
            key,
            led_since: hosted.led_since,
            admitted: None,
        };
        act(&mut hosted.shard, &mut broker, &at);
        let high_watermark = broker.world.high_watermark(id, key);
        let due = hosted
            .shard
            .on_high_watermark(&mut broker, &at, high_watermark);
        if due != hosted.due
            && let Some(due) = due
        {
            let wait = due.saturating_sub(self.now);
            self.set_timer(id, wait, Timer::Groups(key));
        }
        hosted.due = due;
        self.broker(id).groups.hosted.insert(key, hosted);
    }

    /// A broker begins to lead: it reads the log.
    pub fn host_groups(&mut self, id: NodeId, key: Key, led_since: LeaderEpoch) {
        let is_groups_log = |place: (u8, _)| place.0 == OFFSETS && self.plan.groups.is_some();
        let replica = self.brokers.get(&id).and_then(|it| it.replicas.get(&key));
        if !replica.is_some_and(|replica| is_groups_log(replica.place))
            || self.broker(id).stops_since.is_some()
        {
            return;
        }
        if mutant::is(Glue::ShardSurvivesResignation)
            && let Some(known) = self.broker(id).groups.hosted.get_mut(&key)
        {
            known.led_since = led_since;
            return;
        }
        self.resign_groups(id, key);
        let hosted = Hosted {
            led_since,
            shard: HostedShard::loading(key.1, PAUSES),
            due: None,
        };
        self.broker(id).groups.hosted.insert(key, hosted);
        self.load_groups(id, key, led_since);
    }

    /// It takes a while to read the log, up to where it ends now.
    fn load_groups(&mut self, id: NodeId, key: Key, led_since: LeaderEpoch) {
        let load_max = self.plan.groups.as_ref().map(|groups| groups.load_max);
        let Some((replica, log)) = self.replica(id, key) else {
            return;
        };
        let loads_to = match mutant::is(Glue::LoadToHighWatermark) {
            true => replica.state.high_watermark(),
            false => log.end(),
        };
        let load_max = match mutant::is(Glue::LateLoadKept) {
            // Few logs are read so slowly that the broker leads anew meanwhile.
            true => ms(6000),
            false => load_max.unwrap_or_default(),
        };
        let delay = self.draw.duration(ms(0), load_max);
        self.set_timer(id, delay, Timer::Load(key, led_since, loads_to));
    }

    /// It is about to stop: another broker will have its groups.
    pub fn resign_all_groups(&mut self, id: NodeId) {
        let keys: Vec<Key> = self.broker(id).groups.hosted.keys().copied().collect();
        for key in keys {
            self.resign_groups(id, key);
        }
    }

    /// It leads no more: nothing is left, and clients that wait are sent away.
    pub fn resign_groups(&mut self, id: NodeId, key: Key) {
        let is_kept = mutant::is(Glue::ShardSurvivesResignation);
        if is_kept && self.broker(id).replicas.contains_key(&key) {
            return;
        }
        let Some(mut hosted) = self.broker(id).groups.hosted.remove(&key) else {
            return;
        };
        say!(self, id, "hosts no groups of {} any more", self.name(key));
        hosted.shard.end(&mut Broker {
            world: self,
            id,
            key,
            led_since: hosted.led_since,
            admitted: None,
        });
    }

    /// The log is read, up to where it ended when that began.
    pub fn on_load(&mut self, id: NodeId, key: Key, led_since: LeaderEpoch, end: Offset) {
        let broker = self.broker(id);
        let Some(hosted) = broker.groups.hosted.get(&key) else {
            return;
        };
        let is_late = hosted.led_since != led_since;
        if is_late && !mutant::is(Glue::LateLoadKept) {
            return;
        }
        let mut loader = Loader::new(Places::of(&broker.image), key.1);
        for record in self.records_below(id, key, end) {
            let entries = record.entries(&self.groups.batches);
            let entries = entries.map(|(_, (key, value))| match record.part {
                Part::Of(producer) => Entry::Pending(producer.id, key, value.as_ref()),
                Part::Plain | Part::Marker(..) => Entry::Record(key, value.as_ref()),
            });
            let marker = match record.part {
                Part::Marker(producer, end) if !record.cleaned.is_gone => {
                    Some(Entry::Marker(producer.id, end.outcome))
                }
                _ => None,
            };
            for entry in entries.chain(marker) {
                loader.read(entry).expect("the real code wrote it");
            }
        }
        let name = self.name(key);
        say!(
            self,
            id,
            "has loaded the groups of {name} up to {end} led since epoch {led_since}"
        );
        self.visit(id, key, |shard, broker, at| {
            if is_late {
                shard.forget(broker);
            }
            shard.on_loaded(broker, at, loader.finish(), end);
        });
    }

    /// The high watermark of a partition led here moved.
    pub fn settle_groups(&mut self, id: NodeId, key: Key) {
        if self.plan.groups.is_some() {
            self.visit(id, key, |_, _, _| {});
        }
    }

    fn answer_group(&mut self, id: NodeId, client: NodeId, number: u64, answer: Answer) {
        let answer = Box::new(answer);
        self.send(id, client, None, Message::GroupAnswer { number, answer });
    }

    /// A client asks a group.
    pub fn on_ask_group(&mut self, id: NodeId, client: NodeId, question: Question) {
        let asker = self.groups.members.get(&client_of(client));
        if asker.is_some_and(|member| question.number < member.newest_question) {
            // A client that does not wait any more closes its connection, and the request with it. Kafka's
            // protocols rely on that: a late first heartbeat would say that its member owns nothing.
            return;
        }
        self.ask_shard(id, client, question, None);
    }

    /// A question reaches its shard. Offsets of a transaction come with their admission, and its number in the ledger.
    pub fn ask_shard(
        &mut self,
        id: NodeId,
        client: NodeId,
        question: Question,
        admitted: Option<(Admission, usize)>,
    ) {
        let Question { number, key, .. } = question;
        let caller = Caller {
            client_id: question.client_id.into(),
            client_host: "/client".into(),
            version: question.version,
            fresh_id: self.uuid(),
            topic_filter: None,
        };
        let waiting = Client {
            id: client,
            number,
            request: question.request.clone(),
        };
        let mut asked = Err(Refusal::NotHere);
        if self.broker(id).epoch.is_some() {
            self.visit(id, key, |shard, broker, at| {
                broker.admitted = admitted;
                asked = shard.ask(broker, at, &caller, &question.request, waiting);
            });
        }
        if let Err(refusal) = asked {
            self.answer_group(id, client, number, refusal.answer(&question.request));
        }
    }

    /// A marker goes to the groups' log through its shard. Returns its offset.
    ///
    /// # Errors
    /// The code for the transaction's coordinator.
    pub fn mark_groups(
        &mut self,
        id: NodeId,
        key: Key,
        marker: Marker,
    ) -> Result<Offset, ErrorCode> {
        let mut appended = Err(ErrorCode::NotLeaderOrFollower);
        self.visit(id, key, |shard, broker, _| {
            let marked = shard.on_marker(marker, || {
                appended = broker.world.append_marker(id, key, marker);
                appended.map(|offset| offset + 1)
            });
            appended = marked.and(appended);
        });
        appended
    }

    /// Whether an append to a coordinator's log would be taken.
    ///
    /// # Errors
    /// Why not.
    pub fn may_write(
        &mut self,
        id: NodeId,
        key: Key,
        led_since: LeaderEpoch,
    ) -> Result<(), Refusal> {
        // What is decided while there is room fits: a batch of the groups' log is small.
        let is_full = self.broker(id).is_full;
        let Some((replica, _)) = self.replica(id, key) else {
            return Err(Refusal::NotHere);
        };
        match replica.leader() {
            None => Err(Refusal::NotHere),
            Some(_) if replica.led_since() != Some(led_since) => Err(Refusal::NotHere),
            Some(leader) if is_full || leader.is_below_min_isr() => Err(Refusal::CannotWrite),
            Some(_) => Ok(()),
        }
    }

    /// A deadline of a shard has come, unless it was put off.
    pub fn on_groups_timer(&mut self, id: NodeId, key: Key) {
        let now = self.now;
        let hosted = self.broker(id).groups.hosted.get_mut(&key);
        let due = hosted.and_then(|hosted| hosted.due.take_if(|due| *due <= now));
        if due.is_some() {
            self.visit(id, key, |shard, broker, at| shard.on_time(broker, at));
        }
    }

    /// Topics changed, or the level at which the cluster works.
    pub fn show_topics_to_groups(&mut self, id: NodeId, delta: &Delta) {
        if delta.topics.is_empty() && !delta.features {
            return;
        }
        let hosted = &self.broker(id).groups.hosted;
        let hosted: Vec<_> = hosted
            .iter()
            .map(|(key, it)| (*key, it.led_since))
            .collect();
        for (key, led_since) in hosted {
            let forgets = mutant::is(Glue::TopicNewsForgotten);
            if forgets && self.may_write(id, key, led_since).is_err() {
                continue;
            }
            self.visit(id, key, |shard, broker, at| {
                shard.on_image(broker, at, delta);
            });
        }
    }
}
