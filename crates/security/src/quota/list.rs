//! All limits of a cluster, and which one holds.

use std::sync::Arc;

use imbl::OrdMap;

use super::{Clients, Kind, Limit, Whom};

/// Any number of limits. A clone costs a reference count.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[doc(alias = "ClientQuotasImage")]
pub struct Quotas {
    limits: OrdMap<(Clients, Kind), Limit>,
}

/// The limit that holds for a client, and who shares it: all clients with the same `user` and `client_id` here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Share {
    /// How much they have together.
    pub limit: Limit,
    /// Their user, if the limit is for users.
    pub user: Option<Arc<str>>,
    /// Their client id, if the limit is for client ids.
    pub client_id: Option<Arc<str>>,
}

impl Quotas {
    /// Sets a limit, or removes it. Returns whether that changes anything.
    pub fn set(&mut self, clients: &Clients, kind: Kind, limit: Option<Limit>) -> bool {
        let key = (clients.clone(), kind);
        let former = match limit {
            Some(limit) => self.limits.insert(key, limit),
            None => self.limits.remove(&key),
        };
        former != limit
    }

    /// The limit that was set for exactly these.
    #[must_use]
    pub fn get(&self, clients: &Clients, kind: Kind) -> Option<Limit> {
        self.limits.get(&(clients.clone(), kind)).copied()
    }

    /// All limits, in the order of whom they are for.
    pub fn iter(&self) -> impl Iterator<Item = (&Clients, Kind, Limit)> {
        let limits = self.limits.iter();
        limits.map(|((clients, kind), limit)| (clients, *kind, *limit))
    }

    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.limits.is_empty()
    }

    /// The limit that holds for this user with this client id, and whom it was set for: the first in Kafka's order.
    #[must_use]
    pub fn holding(&self, kind: Kind, user: &str, client_id: &str) -> Option<(Clients, Limit)> {
        let mut places = Clients::places(user, client_id);
        places.find_map(|clients| self.get(&clients, kind).map(|limit| (clients, limit)))
    }

    /// The limit that holds for this user with this client id, and who shares it.
    #[must_use]
    pub fn of_client(&self, kind: Kind, user: &str, client_id: &str) -> Option<Share> {
        if self.limits.is_empty() {
            return None;
        }
        let (clients, limit) = self.holding(kind, user, client_id)?;
        let name = |of: Option<Whom>, own: &str| {
            let own = of.map(|_| own).filter(|own| !own.is_empty());
            own.map(Arc::from)
        };
        Some(Share {
            limit,
            user: name(clients.user, user),
            client_id: name(clients.client_id, client_id),
        })
    }

    /// How many connections this address may open in a second, and whom that was set for.
    #[must_use]
    pub fn of_address(&self, address: &str) -> Option<(Clients, Limit)> {
        let mut places = Whom::or_default(address).map(|ip| Clients {
            ip: Some(ip),
            ..Clients::default()
        });
        places.find_map(|clients| {
            let limit = self.get(&clients, Kind::Connections)?;
            Some((clients, limit))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clients(user: Option<&str>, client_id: Option<&str>) -> Clients {
        Clients {
            user: user.map(Whom::named_or_default),
            client_id: client_id.map(Whom::named_or_default),
            ip: None,
        }
    }

    #[test]
    fn the_first_limit_in_kafkas_order_holds() {
        // For whom, and who shares it.
        let order = [
            ((Some("ana"), Some("app")), (Some("ana"), Some("app"))),
            ((Some("ana"), Some("")), (Some("ana"), Some("app"))),
            ((Some("ana"), None), (Some("ana"), None)),
            ((Some(""), Some("app")), (Some("ana"), Some("app"))),
            ((Some(""), Some("")), (Some("ana"), Some("app"))),
            ((Some(""), None), (Some("ana"), None)),
            ((None, Some("app")), (None, Some("app"))),
            ((None, Some("")), (None, Some("app"))),
        ];
        let limit = |number| Limit::new(f64::from(number));
        let mut quotas = Quotas::default();
        for (number, ((user, client_id), _)) in (1_u8..).zip(order) {
            let clients = clients(user, client_id);
            assert!(quotas.set(&clients, Kind::Produce, limit(number)));
            assert!(!quotas.set(&clients, Kind::Produce, limit(number)));
        }
        for (number, ((user, client_id), (of_user, of_client))) in (1_u8..).zip(order) {
            let share = quotas.of_client(Kind::Produce, "ana", "app");
            let expected = Share {
                limit: limit(number).expect("finite"),
                user: of_user.map(Arc::from),
                client_id: of_client.map(Arc::from),
            };
            assert_eq!(share, Some(expected));
            assert_eq!(quotas.of_client(Kind::Fetch, "ana", "app"), None);
            quotas.set(&clients(user, client_id), Kind::Produce, None);
        }
        assert!(quotas.is_empty());
    }

    #[test]
    fn the_default_of_a_users_clients_counts_before_the_users_own_also_without_a_name() {
        let mut quotas = Quotas::default();
        quotas.set(
            &clients(Some("ana"), Some("")),
            Kind::Fetch,
            Limit::new(5.0),
        );
        quotas.set(&clients(Some("ana"), None), Kind::Fetch, Limit::new(7.0));
        let share = quotas.of_client(Kind::Fetch, "ana", "").expect("a limit");
        assert_eq!(Some(share.limit), Limit::new(5.0));
    }

    #[test]
    fn clients_without_a_name_have_the_defaults() {
        let mut quotas = Quotas::default();
        quotas.set(&clients(None, Some("")), Kind::Fetch, Limit::new(5.0));
        let share = quotas.of_client(Kind::Fetch, "ana", "").expect("a limit");
        assert_eq!((share.user, share.client_id), (None, None));
    }

    #[test]
    fn an_address_has_its_own_limit_or_the_default() {
        let ip = |name| Clients {
            ip: Some(Whom::named_or_default(name)),
            ..Clients::default()
        };
        let mut quotas = Quotas::default();
        quotas.set(&ip(""), Kind::Connections, Limit::new(10.0));
        quotas.set(&ip("10.0.0.1"), Kind::Connections, Limit::new(1.0));
        let of = |address| quotas.of_address(address).map(|(_, limit)| limit.get());
        assert_eq!((of("10.0.0.1"), of("10.0.0.2")), (Some(1.0), Some(10.0)));
        assert_eq!(Limit::new(f64::NAN), None);
        assert_eq!(Limit::new(f64::INFINITY), None);
    }
}
