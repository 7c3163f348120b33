//! Mechanisms whose users the cluster keeps.

use security::sasl::{Hash, Mechanism};

/// The name of the mechanism with that hash.
pub(crate) fn name(hash: Hash) -> &'static str {
    Mechanism::Scram(hash).name()
}

/// Parses `SCRAM-SHA-512`, in any case.
pub(crate) fn parse(text: &str) -> Result<Hash, String> {
    match Mechanism::named(&text.to_ascii_uppercase()) {
        Some(Mechanism::Scram(hash)) => Ok(hash),
        Some(Mechanism::Plain) => {
            Err("users of PLAIN stand in the files of the brokers, not in the cluster".to_owned())
        }
        Some(Mechanism::OAuthBearer) => {
            Err("users of OAUTHBEARER are those of the identity provider".to_owned())
        }
        Some(Mechanism::External) | None => Err("know SCRAM-SHA-512 and SCRAM-SHA-256".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_scram_has_users_in_the_cluster() {
        assert_eq!(parse("scram-sha-256"), Ok(Hash::Sha256));
        assert!(parse("PLAIN").is_err_and(|text| text.contains("files of the brokers")));
        assert!(parse("GSSAPI").is_err_and(|text| text.contains(name(Hash::Sha512))));
    }
}
