//! Logins: what a client says before it is known, what a server answers, and the lines of configuration about both.

use security::Principal;
use security::jaas::Jaas;
use security::mapping::Mapping;
use security::sasl::bearer::{Expected, Identity, KeySet};
use security::sasl::scram::Credential;
use security::sasl::{Accounts, ClientLogin, Hash, Login, Mechanism, Refused, Step};

/// The user `u` has the password `p`, in keys that take no time to make. The token `p` names them, too.
struct OneUser;

impl Accounts for OneUser {
    fn has_password(&self, user: &str, password: &str) -> bool {
        (user, password) == ("u", "p")
    }

    fn credential(&self, hash: Hash, user: &str) -> Credential {
        Credential::new(
            hash,
            if user == "u" { "p" } else { "" },
            b"salt".to_vec(),
            1,
        )
    }

    fn bearer(&self, token: &str) -> Result<Identity, Refused> {
        let expected = Expected {
            issuer: None,
            audience: Vec::new(),
            skew: std::time::Duration::ZERO,
            user_claim: "sub".to_owned(),
            scope_claim: "scope".to_owned(),
        };
        let keys = KeySet::parse(KEYS).expect("a key");
        let refused = expected
            .check(token, &keys, 0)
            .expect_err("nobody can sign");
        match token {
            "p" => Ok(Identity {
                user: "u".to_owned(),
                expires_ms: 0,
            }),
            _ => Err(Refused::Token(refused.to_string())),
        }
    }
}

/// The private key is not here.
const KEYS: &[u8] = br#"{"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;

/// The first byte chooses the mechanism and the end. The rest are messages, with zero bytes between them for SCRAM.
pub fn run(data: &[u8]) {
    let Some((choice, rest)) = data.split_first() else {
        return;
    };
    let _keys = KeySet::parse(rest);
    if let Ok(text) = std::str::from_utf8(rest) {
        let _jaas = Jaas::parse(text);
        if let Ok(mapping) = Mapping::parse(text) {
            let _name = mapping.apply("CN=a,OU=b");
        }
    }
    let mechanism = Mechanism::ALL[usize::from(choice >> 1) % Mechanism::ALL.len()];
    let messages: Vec<&[u8]> = match mechanism {
        Mechanism::Plain | Mechanism::OAuthBearer | Mechanism::External => vec![rest],
        Mechanism::Scram(_) => rest.split(|byte| *byte == 0).take(3).collect(),
    };
    match choice & 1 {
        0 => serve(mechanism, &messages),
        _ => connect(mechanism, &messages),
    }
}

fn serve(mechanism: Mechanism, messages: &[&[u8]]) {
    let mut login = Login::new(mechanism, "nonce".to_owned());
    for message in messages {
        match login.on_message(message, &OneUser) {
            Ok(Step::Next(next, _answer)) => login = next,
            Ok(Step::Done { visitor, .. }) => {
                return assert_eq!(
                    visitor.principal,
                    Principal::user("u"),
                    "only u has a password"
                );
            }
            Err(_refused) => return,
        }
    }
}

/// More iterations than the fewest that are allowed only take time.
fn asks_for_much(answer: &[u8]) -> bool {
    let text = String::from_utf8_lossy(answer);
    let numbers = text.split(',').filter_map(|part| part.strip_prefix("i="));
    numbers
        .into_iter()
        .any(|number| number.parse().is_ok_and(|count: u32| count > 4096))
}

fn connect(mechanism: Mechanism, answers: &[&[u8]]) {
    let (mut login, _first) = ClientLogin::new(mechanism, "u", "p", "nonce");
    for answer in answers {
        if asks_for_much(answer) {
            return;
        }
        match login.on_answer(answer) {
            Ok(Some((next, _message))) => login = next,
            Ok(None) | Err(_) => return,
        }
    }
}
