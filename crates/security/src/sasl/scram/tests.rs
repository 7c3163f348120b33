use super::*;
use crate::sasl::{Hash, SaslError};

fn credential(hash: Hash) -> StoredScramCredential {
    StoredScramCredential::new(hash, "pencil", b"salt".to_vec(), ITERATIONS_MIN)
}

/// The example of RFC 7677.
#[test]
fn the_example_of_the_standard_is_reproduced() {
    let salt = messages::decode("W22ZaJ0SNY7soEsUEjb6gQ==").expect("base64");
    let known = StoredScramCredential::new(Hash::Sha256, "pencil", salt, 4096);
    let (client, first) =
        ScramClientFirst::new(Hash::Sha256, "user", "pencil", "rOprNGfwEbeRWgbNEkqO");
    assert_eq!(first, b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    let server = ScramServerFirst {
        hash: Hash::Sha256,
        nonce: "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0".to_owned(),
    };
    let (server, challenge) = server
        .answer(&first, |_user, _is_token| known)
        .expect("answered");
    let text =
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
    assert_eq!(challenge, text.as_bytes());
    let (client, proof) = client.answer(&challenge).expect("answered");
    let text = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
                p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
    assert_eq!(proof, text.as_bytes());
    let (user, signature) = server.answer(&proof).expect("right");
    assert_eq!(user, "user");
    assert_eq!(signature, b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert_eq!(client.check(&signature), Ok(()));
}

fn log_in(password: &str, known: StoredScramCredential) -> Result<String, SaslError> {
    let hash = Hash::Sha512;
    let (client, first) = ScramClientFirst::new(hash, "a,b=c", password, "one");
    let server = ScramServerFirst {
        hash,
        nonce: "two".to_owned(),
    };
    let (server, challenge) = server.answer(&first, |_user, _is_token| known)?;
    let (client, proof) = client.answer(&challenge)?;
    let (user, signature) = server.answer(&proof)?;
    client.check(&signature).map(|()| user)
}

#[test]
fn a_wrong_password_and_an_unknown_user_fail_alike() {
    assert_eq!(
        log_in("pencil", credential(Hash::Sha512)).as_deref(),
        Ok("a,b=c")
    );
    assert_eq!(
        log_in("pen", credential(Hash::Sha512)),
        Err(SaslError::Invalid)
    );
    let unknown = StoredScramCredential::decoy(Hash::Sha512, "a,b=c", b"secret");
    assert_eq!(log_in("pencil", unknown.clone()), Err(SaslError::Invalid));
    assert_eq!(
        unknown,
        StoredScramCredential::decoy(Hash::Sha512, "a,b=c", b"secret")
    );
    assert!(credential(Hash::Sha512).is_of(Hash::Sha512, "pencil"));
    assert!(!credential(Hash::Sha512).is_of(Hash::Sha512, "pen"));
}

#[test]
fn a_server_that_does_not_know_the_password_is_found_out() {
    let (client, _) = ScramClientFirst::new(Hash::Sha256, "alice", "pencil", "one");
    let (client, _) = client.answer(b"r=onetwo,s=QQ==,i=4096").expect("answered");
    assert_eq!(client.check(b"v=QQ=="), Err(SaslError::Impostor));
    assert_eq!(client.check(b"e=other-error"), Err(SaslError::Invalid));
    let (client, _) = ScramClientFirst::new(Hash::Sha256, "alice", "pencil", "one");
    assert!(client.answer(b"r=onetwo,s=QQ==,i=4000000000").is_err());
    let (client, _) = ScramClientFirst::new(Hash::Sha256, "alice", "pencil", "one");
    assert!(client.answer(b"r=onetwo,s=QQ==,i=4095").is_err());
    let (client, _) = ScramClientFirst::new(Hash::Sha256, "alice", "pencil", "one");
    assert!(client.answer(b"r=one,s=QQ==,i=4096").is_err());
}
