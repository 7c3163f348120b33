//! Parses the arguments of `kcli token`.

use security::Principal;

/// Parses a user's name, also with the type before it: tokens know users only.
pub(super) fn user(text: &str) -> Result<Principal, String> {
    match text.strip_prefix("User:").unwrap_or(text) {
        "" => Err("specify a user name".to_owned()),
        "*" => Err("a delegation token does not take a wildcard: specify user names".to_owned()),
        name => Ok(Principal::user(name)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_may_have_a_type_before_the_name() {
        for text in ["alice", "User:alice"] {
            assert_eq!(user(text), Ok(Principal::user("alice")));
        }
        assert!(user("").is_err() && user("*").is_err());
    }
}
