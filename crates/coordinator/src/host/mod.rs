//! A shard on a broker, for as long as that broker leads the shard's partition.
//!
//! ```text
//!  elected ─► loading ─► log replayed ─► serving, as soon as the high watermark has reached its end
//!                ▲                          │
//!                └── an append failed, or ──┤
//!                    groups have moved      │
//!  resigned ─► over ◄───────────────────────┘   clients that wait ask the next coordinator
//! ```
//!
//! What is decided here is the same in the broker and in the simulator. Each of them is a [`Host`]: it has the log, the
//! clock, the locks and the connections, and carries out what a [`HostedShard`] asks of it.

mod clients;
mod names;
mod pause;
mod refusal;

#[cfg(test)]
mod tests;

use std::time::Duration;

use metadata::{Delta, MetadataImage};
use protocol::messages::list_groups::{ListGroupsRequest, ListedGroup};
use protocol::records::Marker;
use types::{ErrorCode, Offset, PartitionIndex, ProducerIdAndEpoch};

use self::clients::Clients;
use self::pause::Pause;
use crate::env::{Caller, Context, Now};
use crate::place::{OFFSETS_TOPIC, Places};
use crate::record::Record;
use crate::request::{Answer, Request};
use crate::shard::Shard;

pub(crate) use self::names::NAME_BYTES_MAX;
pub use self::pause::Pauses;
pub use self::refusal::Refusal;

/// What a shard needs of the broker that hosts it.
pub trait Host {
    /// A client that waits for an answer.
    type Client;

    /// Whether the shard's partition would take records now.
    ///
    /// # Errors
    /// Why not.
    fn may_write(&mut self) -> Result<(), Refusal>;

    /// Whether no other broker can lead the partition by now without this one knowing.
    fn surely_leads(&mut self) -> bool;

    /// Appends the records as one batch. Returns where it ends (exclusive), or `None` if nothing was appended.
    fn append(&mut self, records: &[Record], now: Now) -> Option<Offset>;

    /// Appends offsets as one batch of the producer's transaction. Returns where it ends (exclusive).
    ///
    /// # Errors
    /// The code for the client: the producer is fenced, the partition is not in its transaction, or takes no records.
    fn append_in_transaction(
        &mut self,
        records: &[Record],
        producer: ProducerIdAndEpoch,
        now: Now,
    ) -> Result<Offset, ErrorCode>;

    /// Begins to read the log. [`HostedShard::on_loaded`] follows.
    fn load(&mut self);

    /// Sends the client its answer.
    fn answer(&mut self, client: Self::Client, answer: Answer);

    /// The client gets no answer from this shard: it is refused with [`Refusal::NotHere`].
    fn send_away(&mut self, client: Self::Client);

    /// Whether the client does not wait any more.
    fn is_gone(client: &Self::Client) -> bool;
}

/// A shard, and the clients that wait for its answers. Not shared: its host locks it.
///
/// After each event the host calls [`HostedShard::on_high_watermark`].
#[derive(Debug)]
pub struct HostedShard<C> {
    partition: PartitionIndex,
    pauses: Pauses,
    stage: Stage<C>,
}

#[derive(Debug)]
enum Stage<C> {
    /// The log is being read, or waits to be.
    Loading,
    /// The log is read; whether it answers already, the shard knows.
    Serving(Box<Serving<C>>),
    /// Nothing is left.
    Over,
}

#[derive(Debug)]
struct Serving<C> {
    shard: Shard,
    clients: Clients<C>,
    /// News of topics that could not be acted on yet.
    postponed: Option<Delta>,
    /// Nothing can be written, or could not until a moment ago.
    pause: Option<Pause>,
}

impl<C> HostedShard<C> {
    /// The broker begins to lead the partition, and to read its log.
    #[must_use]
    pub const fn loading(partition: PartitionIndex, pauses: Pauses) -> Self {
        Self {
            partition,
            pauses,
            stage: Stage::Loading,
        }
    }

    /// The log was replayed up to `end_offset` (exclusive), where it ended when this broker began to read it.
    pub fn on_loaded(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        shard: Shard,
        end_offset: Offset,
    ) {
        if !matches!(self.stage, Stage::Loading) {
            return;
        }
        if !shard.is_of(Places::of(at.image)) {
            // The cluster reached another level while the log was read.
            return host.load();
        }
        let mut serving = Serving {
            shard,
            clients: Clients::default(),
            postponed: None,
            pause: None,
        };
        // How far it is committed follows.
        serving.shard.on_loaded(at, end_offset, 0);
        self.stage = Stage::Serving(Box::new(serving));
    }

    /// Asks a group. The answer leaves through [`Host::answer`], now or later.
    ///
    /// # Errors
    /// Why nothing was decided. The client is dropped, and its answer is [`Refusal::answer`].
    pub fn ask<H: Host<Client = C>>(
        &mut self,
        host: &mut H,
        at: &Context<'_>,
        caller: &Caller,
        request: &Request,
        client: C,
    ) -> Result<(), Refusal> {
        if refusal::shows_offsets(request) && !host.surely_leads() {
            return Err(Refusal::CutOff);
        }
        if refusal::needs_name(request) && request.group_id().is_empty() {
            return Err(Refusal::EmptyId);
        }
        let serving = match &mut self.stage {
            Stage::Loading => return Err(Refusal::Loading),
            Stage::Over => return Err(Refusal::NotHere),
            Stage::Serving(serving) => serving,
        };
        serving.has_group(self.partition, at.image, request.group_id())?;
        if refusal::is_written(request) {
            host.may_write()?;
        }
        let token = serving.clients.insert(client, H::is_gone);
        let records = serving.shard.handle(at, caller, token, request);
        match request {
            Request::TxnOffsetCommit { producer, .. } if !records.is_empty() => {
                let appended = host.append_in_transaction(&records, *producer, at.now);
                serving
                    .shard
                    .on_appended_in_transaction(producer.id, &records, appended);
            }
            _ => self.write(host, at, &records),
        }
        Ok(())
    }

    /// A transaction that may have offsets here has ended. `append` writes its marker and returns where that ends
    /// (exclusive). Markers pass here because only the shard appends to its log.
    ///
    /// # Errors
    /// The code for the transaction's coordinator, which tries again.
    pub fn on_marker(
        &mut self,
        marker: Marker,
        append: impl FnOnce() -> Result<Offset, ErrorCode>,
    ) -> Result<(), ErrorCode> {
        let Stage::Serving(serving) = &mut self.stage else {
            return Err(ErrorCode::NotLeaderOrFollower);
        };
        let end_offset = append()?;
        serving
            .shard
            .on_marker(marker.producer.id, marker.end.outcome, end_offset);
        Ok(())
    }

    /// Something is due.
    pub fn on_time(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>) {
        let Stage::Serving(serving) = &mut self.stage else {
            return;
        };
        let may_write = host.may_write().is_ok();
        serving.pause = self.pauses.next(serving.pause, may_write, at.now.monotonic);
        if serving.pause.is_some() {
            serving.shard.give_up_waiting(at);
            return;
        }
        if let Some(delta) = serving.postponed.take() {
            let records = serving.shard.on_image(at, &delta);
            self.write(host, at, &records);
        }
        let Stage::Serving(serving) = &mut self.stage else {
            return;
        };
        let records = serving.shard.on_time(at);
        self.write(host, at, &records);
    }

    /// Topics changed, or the level at which the cluster works.
    pub fn on_image(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>, delta: &Delta) {
        let Stage::Serving(serving) = &mut self.stage else {
            return;
        };
        if !serving.shard.is_of(Places::of(at.image)) {
            return self.load_anew(host);
        }
        if serving.postponed.is_some() || host.may_write().is_err() {
            let postponed = serving.postponed.get_or_insert_default();
            postponed.merge(delta.clone());
            serving.pause.get_or_insert(Pause::over(at.now.monotonic));
            return;
        }
        let records = serving.shard.on_image(at, delta);
        self.write(host, at, &records);
    }

    /// Everything below is committed, as far as the host knows: the answers that it covers leave. Returns when
    /// [`HostedShard::on_time`] has something to do. Monotonic.
    pub fn on_high_watermark(
        &mut self,
        host: &mut impl Host<Client = C>,
        at: &Context<'_>,
        high_watermark: Offset,
    ) -> Option<Duration> {
        let Stage::Serving(serving) = &mut self.stage else {
            return None;
        };
        serving.shard.on_high_watermark(at, high_watermark);
        for (token, answer) in serving.shard.take_ready() {
            if let Some(client) = serving.clients.remove(token) {
                host.answer(client, answer);
            }
        }
        match serving.pause {
            Some(pause) => Some(pause.look_at),
            None => serving.shard.next_deadline(),
        }
    }

    /// What is in memory is dropped, and the log is read once more. Clients that wait ask again.
    pub fn load_anew(&mut self, host: &mut impl Host<Client = C>) {
        self.forget(host);
        host.load();
    }

    /// What is in memory is dropped. The host sees to it that the log is read once more.
    pub fn forget(&mut self, host: &mut impl Host<Client = C>) {
        self.leave(host, Stage::Loading);
    }

    /// The broker does not lead the partition any more: nothing is decided from now on.
    pub fn end(&mut self, host: &mut impl Host<Client = C>) {
        self.leave(host, Stage::Over);
    }

    /// The groups that pass the filters.
    ///
    /// # Errors
    /// [`Refusal::Loading`]: a list without the groups that are still being loaded would pass for a whole one.
    pub fn list(
        &self,
        image: &MetadataImage,
        filters: &ListGroupsRequest,
    ) -> Result<Vec<ListedGroup>, Refusal> {
        match &self.stage {
            Stage::Loading => Err(Refusal::Loading),
            Stage::Serving(serving) if serving.lacks_groups(image) => Err(Refusal::Loading),
            Stage::Serving(serving) => Ok(serving.shard.list(filters)),
            Stage::Over => Ok(Vec::new()),
        }
    }

    /// See [`Shard::awaited`].
    #[must_use]
    pub fn awaited(&self) -> Option<PartitionIndex> {
        self.shard()?.awaited()
    }

    /// See [`Shard::may_give`].
    #[must_use]
    pub fn may_give(&self) -> bool {
        self.shard().is_some_and(Shard::may_give)
    }

    /// The groups, once they are loaded.
    #[must_use]
    pub fn shard(&self) -> Option<&Shard> {
        match &self.stage {
            Stage::Serving(serving) => Some(&serving.shard),
            Stage::Loading | Stage::Over => None,
        }
    }

    /// Appends what the shard decided and shows it to the shard. If that fails, the shard knows more than
    /// its log, and is dropped.
    fn write(&mut self, host: &mut impl Host<Client = C>, at: &Context<'_>, records: &[Record]) {
        let Stage::Serving(serving) = &mut self.stage else {
            return;
        };
        if records.is_empty() {
            return;
        }
        match host.append(records, at.now) {
            Some(end_offset) => serving.shard.on_appended(records, end_offset),
            None => self.load_anew(host),
        }
    }

    fn leave(&mut self, host: &mut impl Host<Client = C>, next: Stage<C>) {
        if let Stage::Serving(serving) = std::mem::replace(&mut self.stage, next) {
            let clients = serving.clients.into_all();
            clients
                .into_iter()
                .for_each(|client| host.send_away(client));
        }
    }
}

impl<C> Serving<C> {
    /// Whether the shard answers for the group. The image may be newer than the one by which the shard was found.
    fn has_group(
        &self,
        partition: PartitionIndex,
        image: &MetadataImage,
        group_id: &str,
    ) -> Result<(), Refusal> {
        let places = Places::of(image);
        if !self.shard.is_active() || !self.shard.is_of(places) {
            return Err(Refusal::Loading);
        }
        let Some(places) = places.filter(Places::have_moved) else {
            return Ok(());
        };
        if places.partition_of(group_id) != partition {
            return Err(Refusal::NotHere);
        }
        match self.shard.awaits(group_id) {
            true => Err(Refusal::Loading),
            false => Ok(()),
        }
    }

    /// Whether groups of the shard are still being loaded, or copied from the partition that kept them before. While that
    /// one has no leader its groups are left out, like all those of partitions without a leader.
    fn lacks_groups(&self, image: &MetadataImage) -> bool {
        let is_led = |index| {
            let topic = image.topic(OFFSETS_TOPIC);
            let partition = topic.and_then(|topic| topic.partition(index));
            partition.is_some_and(|partition| partition.is_online())
        };
        !self.shard.is_active()
            || !self.shard.is_of(Places::of(image))
            || self.shard.awaited().is_some_and(is_led)
    }
}
