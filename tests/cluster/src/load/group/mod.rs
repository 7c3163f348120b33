//! A group whose members are processes of their own, and a sampler that requests its committed offsets again and
//! again.

mod member;
pub mod own_member;
mod program;
mod sampler;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use client::Address;
use member::Member;
pub use member::MemberListener;
pub use program::{Program, Protocol, librdkafka};
use rustix::process::Signal;
pub use sampler::GroupSampler;
use serde_json::json;
use testlab::clients::admin;
use testlab::history::{HistoryPartition, HistoryRecorder};
use testlab::load::LoadSpec;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

const LOOK_EVERY: Duration = Duration::from_millis(50);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
const ON_THEIR_WAY: Duration = Duration::from_millis(200);
/// The session timeout of the members.
pub const SESSION: Duration = Duration::from_secs(6);

/// The settings of a group.
#[derive(Debug, Clone)]
pub struct GroupSpec {
    /// The group's id.
    pub name: String,
    /// The protocol of the members.
    pub protocol: Protocol,
}

impl GroupSpec {
    /// The request for a member that reads the records of `load`.
    #[must_use]
    pub fn request(&self, load: &LoadSpec) -> String {
        let request = json!({
            "group": self.name, "topic": load.topic, "protocol": self.protocol.name(),
            "assignor": self.protocol.assignor(), "session_ms": SESSION.as_millis(),
        });
        request.to_string()
    }
}

/// A running group.
#[derive(Debug)]
pub struct Group {
    spec: GroupSpec,
    load: LoadSpec,
    bootstrap: Vec<Address>,
    recorder: HistoryRecorder,
    dir: PathBuf,
    members: Vec<Member>,
    sampler: JoinHandle<()>,
    stop: CancellationToken,
}

impl Group {
    /// A group without members, for the records that `load` writes. `dir` is for its files.
    #[must_use]
    pub fn start(
        spec: GroupSpec,
        load: &LoadSpec,
        bootstrap: &[Address],
        recorder: &HistoryRecorder,
        dir: &Path,
    ) -> Self {
        let stop = CancellationToken::new();
        let sampler = GroupSampler::new(&spec.name, load, bootstrap, recorder);
        Self {
            load: load.clone(),
            bootstrap: bootstrap.to_vec(),
            recorder: recorder.clone(),
            dir: dir.to_owned(),
            members: Vec::new(),
            sampler: tokio::spawn(sampler.run(SAMPLE_INTERVAL, stop.clone())),
            stop,
            spec,
        }
    }

    /// The group's settings.
    #[must_use]
    pub fn spec(&self) -> &GroupSpec {
        &self.spec
    }

    /// Starts another member. It has not joined yet when this returns.
    ///
    /// # Errors
    /// The program cannot be started.
    pub async fn join(&mut self, program: Program) -> Result<()> {
        let command = program.command(&self.dir).await?;
        let number = self.members.len();
        let log = self.dir.join(format!("{}-{number}.log", self.spec.name));
        let member = Member::start(
            command,
            &log,
            &self.spec,
            &self.load,
            &self.bootstrap,
            &self.recorder,
        );
        self.members.push(member.await?);
        Ok(())
    }

    /// How many members were started, including those that have ended. They are numbered from 0.
    #[must_use]
    pub fn member_count(&self) -> usize {
        self.members.len()
    }

    /// Lets a member leave the group.
    ///
    /// # Errors
    /// The process does not end, or fails.
    pub async fn leave(&mut self, member: usize) -> Result<()> {
        self.member(member)?.leave().await
    }

    /// Kills a member (`SIGKILL`).
    ///
    /// # Errors
    /// There is no such member.
    pub async fn kill(&mut self, member: usize) -> Result<()> {
        self.member(member)?.kill().await
    }

    /// Suspends a member (`SIGSTOP`).
    ///
    /// # Errors
    /// There is no such member.
    pub fn pause(&mut self, member: usize) -> Result<()> {
        self.member(member)?.process.signal(Signal::STOP);
        Ok(())
    }

    /// Resumes a member (`SIGCONT`).
    ///
    /// # Errors
    /// There is no such member.
    pub fn resume(&mut self, member: usize) -> Result<()> {
        self.member(member)?.process.signal(Signal::CONT);
        Ok(())
    }

    fn member(&mut self, number: usize) -> Result<&mut Member> {
        self.members.get_mut(number).context("no such member")
    }

    /// Waits until `count` members own partitions, and together all of them, according to their own output.
    ///
    /// # Errors
    /// That does not happen in time.
    pub async fn until_shared(&mut self, count: usize, at_most: Duration) -> Result<()> {
        let deadline = Instant::now() + at_most;
        let all = self.load.partition_count;
        loop {
            let owned: Vec<usize> = self
                .members
                .iter()
                .map(|member| member.owned().len())
                .collect();
            let owners = owned.iter().filter(|owned| **owned > 0).count();
            if owners == count && owned.iter().sum::<usize>() == usize::try_from(all)? {
                return Ok(());
            }
            self.look(deadline, || {
                format!("{owned:?} of {all} partitions are owned")
            })?;
            sleep(LOOK_EVERY).await;
        }
    }

    /// Waits until a new commit was acknowledged in every partition.
    ///
    /// # Errors
    /// That does not happen in time.
    pub async fn until_committed(&mut self, at_most: Duration) -> Result<()> {
        // Output of the members may still be in the pipe.
        sleep(ON_THEIR_WAY).await;
        let since = self.recorder.now_ns();
        let deadline = Instant::now() + at_most;
        for tp in self.load.tps() {
            while self
                .recorder
                .last_committed_ns(&self.name(), &tp)
                .is_none_or(|at| at <= since)
            {
                self.look(deadline, || format!("nothing is committed in {tp}"))?;
                sleep(LOOK_EVERY).await;
            }
        }
        Ok(())
    }

    /// Waits until all records are committed, stops the members, and requests the committed offsets a last time. Call
    /// it after the last record was written.
    ///
    /// # Errors
    /// A record is not committed in time, or a member does not end well.
    pub async fn finish(mut self, at_most: Duration) -> Result<()> {
        let admin = admin(self.bootstrap.clone()).await?;
        let deadline = Instant::now() + at_most;
        let mut last =
            GroupSampler::new(&self.spec.name, &self.load, &self.bootstrap, &self.recorder);
        for index in 0..self.load.partition_count {
            let key = self.load.partition(index);
            let end = testlab::load::scan::end_offset(&admin, &key).await?;
            while last
                .ask_for(index)
                .await
                .is_none_or(|committed| committed < end)
            {
                self.look(deadline, || format!("{key} is not committed up to {end}"))?;
                sleep(LOOK_EVERY).await;
            }
        }
        for member in &mut self.members {
            member.leave().await?;
        }
        last.ask().await;
        self.stop.cancel();
        Ok(self.sampler.await?)
    }

    /// Fails if the time is over or a member has ended by itself.
    fn look(&mut self, deadline: Instant, what: impl Fn() -> String) -> Result<()> {
        let name = &self.spec.name;
        if Instant::now() >= deadline {
            let said: Vec<String> = self.members.iter().map(Member::to_string).collect();
            bail!("group {name}: {}: {}", what(), said.join("; "));
        }
        for member in &mut self.members {
            ensure!(
                !member.process.ended_by_itself(),
                "group {name}: {member} ended by itself"
            );
        }
        Ok(())
    }

    fn name(&self) -> HistoryPartition {
        self.spec.name.as_str().into()
    }
}
