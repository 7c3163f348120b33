//! Whom a limit is for.

use std::sync::Arc;

/// One name, or everyone without a limit of their own.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(alias = "EntityName")]
pub enum Whom {
    /// Everyone without a limit of their own.
    Default,
    /// This one.
    Named(Arc<str>),
}

impl Whom {
    /// The one of that name. No name is empty, so that stands for the default.
    #[must_use]
    pub fn named_or_default(name: &str) -> Self {
        match name {
            "" => Self::Default,
            name => Self::Named(name.into()),
        }
    }

    /// The one of that name, if it is not empty, and then the default.
    pub(super) fn or_default(name: &str) -> impl Iterator<Item = Self> + Clone {
        let named = (!name.is_empty()).then(|| Self::Named(name.into()));
        named.into_iter().chain([Self::Default])
    }

    /// `None` for the default.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match self {
            Self::Default => None,
            Self::Named(name) => Some(name),
        }
    }
}

/// The clients that a limit is for. What is `None` does not matter.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[doc(alias = "ClientQuotaEntity")]
pub struct Clients {
    /// Their user.
    pub user: Option<Whom>,
    /// What they call themselves.
    pub client_id: Option<Whom>,
    /// Their address.
    pub ip: Option<Whom>,
}

/// Kafka's words for what a limit can name.
const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

impl Clients {
    /// Where a limit for this user with this client id may stand, the first place that counts first: a user counts for
    /// more than a client id, and a name for more than the default.
    pub fn places(user: &str, client_id: &str) -> impl Iterator<Item = Self> {
        let client_ids = Whom::or_default(client_id).map(Some).chain([None]);
        let users = Whom::or_default(user).map(Some).chain([None]);
        users.flat_map(move |user| {
            client_ids.clone().map(move |client_id| Self {
                user: user.clone(),
                client_id,
                ip: None,
            })
        })
    }

    /// What is named, with Kafka's word for it.
    pub fn parts(&self) -> impl Iterator<Item = (&'static str, &Whom)> {
        let parts = [
            (USER, &self.user),
            (CLIENT_ID, &self.client_id),
            (IP, &self.ip),
        ];
        parts
            .into_iter()
            .filter_map(|(word, whom)| Some((word, whom.as_ref()?)))
    }

    /// The part that Kafka calls so; `None` if there is no such part.
    pub fn part_mut(&mut self, word: &str) -> Option<&mut Option<Whom>> {
        match word {
            USER => Some(&mut self.user),
            CLIENT_ID => Some(&mut self.client_id),
            IP => Some(&mut self.ip),
            _ => None,
        }
    }
}
