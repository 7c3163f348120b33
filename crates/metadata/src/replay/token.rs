//! Replays records about delegation tokens.

use std::sync::Arc;

use security::Principal;
use security::token::{TokenFingerprint, TokenInformation};

use super::convert::illegal;
use super::{Replay, ReplayErrorKind};
use crate::v1;

impl Replay {
    pub(super) fn on_delegation_token(
        &mut self,
        body: &v1::DelegationToken,
    ) -> Result<(), ReplayErrorKind> {
        if body.id.is_empty() {
            return Err(illegal("id", &"\"\""));
        }
        let fingerprint = <[u8; 32]>::try_from(&*body.fingerprint);
        let fingerprint = fingerprint.map_err(|_length| illegal("fingerprint", &"not 32 bytes"))?;
        let renewers = body.renewers.iter();
        let token = Arc::new(TokenInformation {
            id: body.id.as_str().into(),
            owner: principal("owner", &body.owner)?,
            requester: principal("requester", &body.requester)?,
            renewers: renewers
                .map(|text| principal("renewers", text))
                .collect::<Result<_, _>>()?,
            issued_ms: body.issued_ms,
            expires_ms: body.expires_ms,
            expires_at_the_latest_ms: body.expires_at_the_latest_ms,
            fingerprint: TokenFingerprint(fingerprint),
        });
        if self.image.token(&body.id) == Some(&token) {
            return Ok(());
        }
        self.remove_token(&body.id);
        let id = &token.id;
        self.image
            .token_ids
            .insert(token.fingerprint, Arc::clone(id));
        self.image.tokens.insert(Arc::clone(id), Arc::clone(&token));
        self.delta.tokens = true;
        Ok(())
    }

    pub(super) fn on_remove_delegation_token(&mut self, body: &v1::RemoveDelegationToken) {
        self.remove_token(&body.id);
    }

    fn remove_token(&mut self, id: &str) {
        if let Some(token) = self.image.tokens.remove(id) {
            self.image.token_ids.remove(&token.fingerprint);
            self.delta.tokens = true;
        }
    }
}

fn principal(field: &'static str, text: &str) -> Result<Principal, ReplayErrorKind> {
    Principal::parse(text).ok_or_else(|| illegal(field, &text))
}
