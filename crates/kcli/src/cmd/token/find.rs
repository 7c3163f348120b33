//! Looks tokens up by id, because brokers need the HMAC, which users should not have to type.

use std::collections::BTreeMap;

use client::Admin;
use client::admin::TokenHmac;

use crate::failure::{CommandFailure, Result};

/// The tokens that the caller may see.
pub(super) struct VisibleTokens(BTreeMap<String, TokenHmac>);

impl VisibleTokens {
    /// Asks for them.
    pub(super) async fn ask(admin: &Admin) -> Result<Self> {
        let tokens = admin.describe_tokens(None).await?.into_iter();
        Ok(Self(tokens.map(|token| (token.id, token.hmac)).collect()))
    }

    /// The secret of this one.
    pub(super) fn find(&self, id: &str) -> Result<&TokenHmac> {
        self.0.get(id).ok_or_else(|| {
            let message =
                format!("token {id} has expired, does not exist, or is not visible to this user");
            CommandFailure::failed(message).hint("see `kcli token list`")
        })
    }
}
