//! Shell completion of names from the cluster. It has little time, and offers nothing if the cluster does not answer.

use std::ffi::OsStr;
use std::time::Duration;

use clap_complete::CompletionCandidate;
use client::admin::{GroupFilter, TransactionFilter};
use client::{Address, Admin, Client, Security, Settings};
use config::ConfigKeyScope;
use security::acl::{Operation, ResourceKind};

use crate::enum_names::word;
use crate::flags::GlobalArgs;
use crate::profiles::ProfileStore;
use crate::sources::SettingSources;

/// The longest time for a completion, since the shell waits for it.
const BUDGET: Duration = Duration::from_millis(300);

/// Topics that begin as typed.
pub(crate) fn topics(typed: &OsStr) -> Vec<CompletionCandidate> {
    let names = ask(async |client: Client| {
        let cluster = client.all_topics().await.ok()?;
        Some(cluster.topics.keys().map(ToString::to_string).collect())
    });
    candidates(typed, names)
}

/// Groups that begin as typed.
pub(crate) fn groups(typed: &OsStr) -> Vec<CompletionCandidate> {
    candidates(typed, group_names())
}

fn group_names() -> Vec<String> {
    ask(async |client: Client| {
        let admin = Admin::new(client);
        let listing = admin.list_groups(&GroupFilter::default()).await.ok()?;
        let groups = listing.groups.into_iter();
        Some(groups.map(|group| group.group_id).collect())
    })
}

/// Transactional ids that begin as typed.
pub(crate) fn transactional_ids(typed: &OsStr) -> Vec<CompletionCandidate> {
    let names = ask(async |client: Client| {
        let (admin, filter) = (Admin::new(client), TransactionFilter::default());
        let listed = admin.list_transactions(&filter).await.ok()?.transactions;
        Some(listed.into_iter().map(|it| it.transactional_id).collect())
    });
    candidates(typed, names)
}

/// `TOPIC/N` that begin as typed; before the slash, topics.
pub(crate) fn partitions(typed: &OsStr) -> Vec<CompletionCandidate> {
    let topic = typed.to_string_lossy();
    let topic = topic.split_once('/').map(|(topic, _)| topic.to_owned());
    let names = ask(async |client: Client| {
        let cluster = client.all_topics().await.ok()?;
        Some(match topic {
            None => cluster.topics.keys().map(ToString::to_string).collect(),
            Some(name) => {
                let partitions = &cluster.topics.get(name.as_str())?.partitions;
                partitions
                    .iter()
                    .map(|p| format!("{name}/{}", p.index))
                    .collect()
            }
        })
    });
    candidates(typed, names)
}

/// `topic/NAME`, `broker/ID` and `group/NAME` that begin as typed.
pub(crate) fn resources(typed: &OsStr) -> Vec<CompletionCandidate> {
    if typed.to_string_lossy().starts_with("group/") {
        let groups = group_names().into_iter();
        return candidates(typed, groups.map(|name| format!("group/{name}")).collect());
    }
    let names = ask(async |client: Client| {
        let cluster = client.all_topics().await.ok()?;
        let topics = cluster.topics.keys().map(|name| format!("topic/{name}"));
        let brokers = cluster.brokers.keys().map(|id| format!("broker/{id}"));
        let others = ["broker/default".to_owned(), "group/".to_owned()];
        Some(topics.chain(brokers).chain(others).collect())
    });
    candidates(typed, names)
}

/// Broker ids that begin as typed.
pub(crate) fn brokers(typed: &OsStr) -> Vec<CompletionCandidate> {
    let names = ask(async |client: Client| {
        let cluster = Admin::new(client).describe_cluster().await.ok()?;
        Some(
            cluster
                .brokers
                .iter()
                .map(|b| b.broker.id.to_string())
                .collect(),
        )
    });
    candidates(typed, names)
}

/// Users with a password in the cluster that begin as typed.
pub(crate) fn users(typed: &OsStr) -> Vec<CompletionCandidate> {
    let names = ask(async |client: Client| {
        let users = Admin::new(client).describe_users(None).await.ok()?;
        Some(users.into_iter().map(|(user, _logins)| user).collect())
    });
    candidates(typed, names)
}

/// What rules are about.
pub(crate) fn acl_kinds(typed: &OsStr) -> Vec<CompletionCandidate> {
    let kinds = ResourceKind::ALL.iter();
    candidates(typed, kinds.map(|kind| word(kind.word())).collect())
}

/// What rules allow or deny.
pub(crate) fn acl_operations(typed: &OsStr) -> Vec<CompletionCandidate> {
    let operations = Operation::ALL.iter();
    let words = operations.map(|operation| word(operation.word()));
    candidates(typed, words.collect())
}

/// Topic config keys that begin as typed, with `=` behind.
pub(crate) fn topic_settings(typed: &OsStr) -> Vec<CompletionCandidate> {
    let keys = config::keys(ConfigKeyScope::Topic).iter();
    candidates(typed, keys.map(|key| format!("{}=", key.name())).collect())
}

/// Config keys of topics, brokers and groups that begin as typed.
pub(crate) fn config_keys(typed: &OsStr) -> Vec<CompletionCandidate> {
    let scopes = [
        ConfigKeyScope::Topic,
        ConfigKeyScope::Broker,
        ConfigKeyScope::Group,
    ];
    let keys = scopes
        .into_iter()
        .flat_map(|scope| config::keys(scope).iter());
    let mut names: Vec<String> = keys.map(|key| key.name().to_owned()).collect();
    names.sort();
    names.dedup();
    candidates(typed, names)
}

/// What `--offset` takes.
pub(crate) fn offsets(typed: &OsStr) -> Vec<CompletionCandidate> {
    let words = ["start", "end", "-10", "+10", "@-1h", "@today", ":end"];
    candidates(typed, words.map(str::to_owned).into())
}

/// Profiles that begin as typed.
pub(crate) fn profiles(typed: &OsStr) -> Vec<CompletionCandidate> {
    let names = ProfileStore::of_user().and_then(|store| store.names());
    candidates(typed, names.unwrap_or_default())
}

/// What `-o` takes.
pub(crate) fn formats(typed: &OsStr) -> Vec<CompletionCandidate> {
    let words = ["table", "wide", "json", "jsonl", "yaml", "csv", "name"];
    candidates(typed, words.map(str::to_owned).into())
}

fn candidates(typed: &OsStr, mut names: Vec<String>) -> Vec<CompletionCandidate> {
    let typed = typed.to_string_lossy();
    names.retain(|name| name.starts_with(&*typed));
    names.sort();
    names.into_iter().map(CompletionCandidate::new).collect()
}

/// Connects to the cluster named by the environment, `.kcli.toml` or a profile. Options that were already typed are not available here.
fn ask(question: impl AsyncFnOnce(Client) -> Option<Vec<String>>) -> Vec<String> {
    let answer = || {
        let mut settings = Settings::new(vec![Address::new("localhost", client::DEFAULT_PORT)]);
        let mut security = Security::default();
        let sources = SettingSources::collect(&GlobalArgs::default()).ok()?;
        sources.apply(&mut settings, &mut security).ok()?;
        if security.is_encrypted() || security.has_login() {
            // The stores are not read for a proposal.
            return None;
        }
        settings.client.connect_timeout = BUDGET;
        settings.client.api_timeout = BUDGET;
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .ok()?;
        let asked = async {
            let client = Client::connect(settings.client).await.ok()?;
            question(client).await
        };
        runtime.block_on(async { tokio::time::timeout(BUDGET, asked).await.ok()? })
    };
    answer().unwrap_or_default()
}
