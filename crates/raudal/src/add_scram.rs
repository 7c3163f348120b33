//! The users that a new cluster begins with: `raudal format --add-scram`, in the words of Kafka's `kafka-storage.sh`.
//!
//! ```text
//! SCRAM-SHA-256=[name=alice,iterations=8192,salt="…",password=alice-secret]
//! ```

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use controller::FirstUser;
use security::sasl::scram::{ITERATIONS_MAX, ITERATIONS_MIN, StoredScramCredential, salt};
use security::sasl::{Hash, SaslMechanism};

use crate::failure::FatalError;
use crate::host_environment;

const HOW: &str = "write it as SCRAM-SHA-512=[name=alice,password=her-password], with quotation marks around a \
     value that contains commas";

/// The users in the options of a command line. `@FILE` stands for the lines of a file, and `-` for those of standard
/// input: others on the machine can read command lines.
pub(crate) fn of(options: &[String]) -> Result<Vec<FirstUser>, FatalError> {
    let mut users: Vec<FirstUser> = Vec::new();
    for option in options {
        let (from, text) = match option.strip_prefix('@') {
            Some(path) => (
                path,
                from_outside(path, host_environment::read(Path::new(path)))?,
            ),
            None if option == "-" => ("standard input", from_outside("standard input", typed())?),
            None => ("--add-scram", option.clone()),
        };
        let lines = text.lines().filter(|line| !line.trim().is_empty());
        for line in lines {
            let wrong = |reason: String| FatalError::Config(format!("{from}: {reason}"));
            let user = user(line).map_err(wrong)?;
            let is_same = |it: &FirstUser| it.name == user.name && it.hash == user.hash;
            if users.iter().any(is_same) {
                return Err(wrong(format!("{:?} is specified twice", user.name)));
            }
            users.push(user);
        }
    }
    Ok(users)
}

fn from_outside(from: &str, bytes: Result<Vec<u8>, String>) -> Result<String, FatalError> {
    let text = bytes.and_then(|bytes| config::text::decode(&bytes).map_err(|it| it.to_string()));
    text.map_err(|why| FatalError::Config(format!("--add-scram: {from} cannot be read: {why}")))
}

fn typed() -> Result<Vec<u8>, String> {
    /// Far more than a list of users needs.
    const BYTES_MAX: u64 = 1024 * 1024;
    let mut bytes = Vec::new();
    let read = std::io::stdin()
        .lock()
        .take(BYTES_MAX)
        .read_to_end(&mut bytes);
    read.map(|_| bytes).map_err(|error| error.to_string())
}

/// Reads one user. Errors repeat nothing of the text, because any part of it may be a password.
fn user(text: &str) -> Result<FirstUser, String> {
    let (mechanism, rest) = text.split_once('=').ok_or(HOW)?;
    let Some(SaslMechanism::Scram(hash)) = SaslMechanism::named(&mechanism.trim().to_uppercase())
    else {
        return Err(format!(
            "it must begin with SCRAM-SHA-256 or SCRAM-SHA-512: {HOW}"
        ));
    };
    let rest = rest.trim().strip_prefix('[');
    let mut given = Given(options(
        rest.and_then(|it| it.strip_suffix(']')).ok_or(HOW)?,
    )?);
    let name = given.take("name").ok_or("name is missing")?;
    let name = name.trim().to_owned();
    if name.is_empty() || name.contains(char::is_control) {
        return Err("name is empty or contains control characters".to_owned());
    }
    let iterations = given
        .take("iterations")
        .map_or(Ok(ITERATIONS_MIN), |text| {
            let number = text.trim().parse().ok();
            let is_allowed = |it: &u32| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(it);
            number.filter(is_allowed).ok_or(format!(
                "iterations must be a number from {ITERATIONS_MIN} to {ITERATIONS_MAX}"
            ))
        })?;
    let own_salt = given.bytes("salt")?;
    let salted = given.bytes("saltedpassword")?;
    let password = given.take("password");
    if !given.0.is_empty() {
        return Err(format!(
            "unknown field (expected name, password, saltedpassword, salt or iterations): {HOW}"
        ));
    }
    let salt = |own: Option<Vec<u8>>| own.unwrap_or_else(|| salt(&rand::random::<[u8; 32]>()));
    let credential = match (password, salted, own_salt) {
        (Some(password), None, own) if !password.is_empty() => {
            StoredScramCredential::new(hash, &password, salt(own), iterations)
        }
        (None, Some(salted), Some(own)) if salted.len() == length(hash) => {
            StoredScramCredential::of_salted_password(hash, &salted, own, iterations)
        }
        (None, Some(_), None) => {
            return Err("saltedpassword requires the salt that it was computed with".to_owned());
        }
        (None, Some(_), _) => {
            return Err(format!(
                "saltedpassword must be {} bytes long for this mechanism",
                length(hash)
            ));
        }
        _ => return Err("either password or saltedpassword is required".to_owned()),
    };
    Ok(FirstUser {
        name,
        hash,
        credential,
    })
}

const fn length(hash: Hash) -> usize {
    match hash {
        Hash::Sha256 => 32,
        Hash::Sha512 => 64,
    }
}

/// The options that were not taken yet.
struct Given(BTreeMap<String, String>);

impl Given {
    fn take(&mut self, key: &str) -> Option<String> {
        self.0.remove(key)
    }

    fn bytes(&mut self, key: &str) -> Result<Option<Vec<u8>>, String> {
        let decoded = self.take(key).map(|text| STANDARD.decode(text.trim()));
        decoded
            .transpose()
            .map_err(|_error| format!("{key} is not Base64"))
    }
}

/// Reads `key=value,key="value with a comma"`.
fn options(mut text: &str) -> Result<BTreeMap<String, String>, String> {
    let mut options = BTreeMap::new();
    while !text.trim().is_empty() {
        let (key, rest) = text.split_once('=').ok_or(HOW)?;
        let (value, rest) = match rest.trim_start().strip_prefix('"') {
            Some(quoted) => {
                let (value, rest) = quoted
                    .split_once('"')
                    .ok_or("a quotation mark is not closed")?;
                let rest = rest.trim_start();
                let next = rest.strip_prefix(',').or(rest.is_empty().then_some(""));
                (
                    value,
                    next.ok_or(
                        "unexpected text between a closing quotation mark and the next comma",
                    )?,
                )
            }
            None => {
                let (value, rest) = rest.split_once(',').unwrap_or((rest, ""));
                if key.trim().eq_ignore_ascii_case("password") && value.trim() != value {
                    return Err(
                        "a password with leading or trailing spaces needs quotation marks"
                            .to_owned(),
                    );
                }
                (value, rest)
            }
        };
        if options
            .insert(key.trim().to_lowercase(), value.to_owned())
            .is_some()
        {
            return Err(format!("a field is specified twice: {HOW}"));
        }
        text = rest;
    }
    Ok(options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_are_read_as_kafkas_tool_reads_them() {
        let plain = user(
            "SCRAM-SHA-256=[name=alice,iterations=8192,salt=\"MWx2NHBkbnc0ZndxN25vdGN4bTB5eTFrN3E=\",\
             password=alice]",
        );
        let plain = plain.expect("like Kafka's own example");
        assert_eq!((&*plain.name, plain.credential.iterations), ("alice", 8192));
        assert!(plain.credential.is_of(Hash::Sha256, "alice"));
        let salted = user(
            "SCRAM-SHA-256=[name=alice,iterations=8192,salt=\"MWx2NHBkbnc0ZndxN25vdGN4bTB5eTFrN3E=\",\
             saltedpassword=\"mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=\"]",
        );
        assert_eq!(
            salted.as_ref(),
            Ok(&plain),
            "the same password, hashed before"
        );
        let short = user(" scram-sha-512 = [ name = ana maría , password=\"a,b\" ] ");
        let short = short.expect("as people write it");
        assert_eq!(short.name, "ana maría");
        assert!(short.credential.is_of(Hash::Sha512, "a,b"));
        assert_eq!(short.credential.iterations, ITERATIONS_MIN);
    }

    #[test]
    fn what_cannot_be_meant_is_refused_without_repeating_it() {
        for (text, reason) in [
            ("s3cret", "write it as"),
            (
                "PLAIN=[name=a,password=s3cret]",
                "must begin with SCRAM-SHA-256",
            ),
            ("SCRAM-SHA-256=name=a,password=s3cret", "write it as"),
            ("SCRAM-SHA-256=[password=s3cret]", "name is missing"),
            ("SCRAM-SHA-256=[name=,password=s3cret]", "name is empty"),
            (
                "SCRAM-SHA-256=[name=a]",
                "either password or saltedpassword",
            ),
            (
                "SCRAM-SHA-256=[name=a,password=]",
                "either password or saltedpassword",
            ),
            (
                "SCRAM-SHA-256=[name=a,password=x,s3cret]",
                "quotation marks around",
            ),
            (
                "SCRAM-SHA-256=[name=a,password=x,s3cret=1]",
                "unknown field",
            ),
            ("SCRAM-SHA-256=[name=a,password=\"s3cret]", "not closed"),
            ("SCRAM-SHA-256=[name=a,password= s3cret]", "trailing spaces"),
            (
                "SCRAM-SHA-256=[name=a,password=s3cret,iterations=1]",
                "from 4096 to 16384",
            ),
            (
                "SCRAM-SHA-256=[name=a,saltedpassword=AAAA]",
                "requires the salt",
            ),
            (
                "SCRAM-SHA-256=[name=a,saltedpassword=AAAA,salt=AAAA]",
                "must be 32 bytes long",
            ),
            (
                "SCRAM-SHA-256=[name=a,password=s3cret,salt=!]",
                "salt is not Base64",
            ),
        ] {
            let error = user(text).expect_err(text);
            assert!(
                error.contains(reason) && !error.contains("s3cret"),
                "{text}: {error}"
            );
        }
    }
}
