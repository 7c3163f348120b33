//! Replays records about how much clients may use.

use security::quota::{Clients, Kind, Limit, Whom};

use super::convert::illegal;
use super::{Replay, ReplayErrorKind};
use crate::v1;

impl Replay {
    pub(super) fn on_quota(&mut self, body: &v1::Quota) -> Result<(), ReplayErrorKind> {
        let whom = |name: &Option<String>| name.as_deref().map(Whom::named_or_default);
        let clients = Clients {
            user: whom(&body.user),
            client_id: whom(&body.client_id),
            ip: whom(&body.ip),
        };
        if clients == Clients::default() {
            return Err(illegal("user", &"nothing"));
        }
        let kind = Kind::of_key(&body.key).ok_or_else(|| illegal("key", &body.key))?;
        let limit = match body.value {
            Some(value) => Some(Limit::new(value).ok_or_else(|| illegal("value", &value))?),
            None => None,
        };
        self.delta.quotas |= self.image.quotas.set(&clients, kind, limit);
        Ok(())
    }
}
