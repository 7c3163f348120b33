//! Compares the rules of access control with those of Kafka's own authorizer: random rules and questions go to both,
//! and the answers must be the same.
//!
//! Needs a JDK and Kafka's jars: `KAFKA_LIBS` names the folder with the jars.
//! `tests/authorizer` has the program that asks Kafka.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use security::Principal;
use security::acl::{
    Acl, AclSet, AuthorizationAction, AuthorizerConfig, Host, Operation, PatternKind, Permission,
    ResourceKind,
};

/// How many sets of rules there are. Each is asked a few questions.
const SETS: usize = 100_000;
const QUESTIONS: usize = 3;

const PRINCIPALS: [&str; 5] = [
    "User:alice",
    "User:bob",
    "User:root",
    "Group:alice",
    "User:a:b,C=d",
];
/// Names that begin alike, also within a character, and those that have a meaning of their own in Kafka.
const NAMES: [&str; 15] = [
    "*",
    "a",
    "ab",
    "abc",
    "abd",
    "b",
    "a*",
    "añ",
    "añb",
    "ao",
    "a\u{1f600}",
    "a\u{ffee}",
    "hardcode",
    "har",
    "-",
];
/// Left out, because Kafka is wrong there:
/// - Addresses of IPv6 that are not written as Java prints them: `::1` in a rule never fits in Kafka. Here it does.
/// - Ranges with leading zeros or brackets, such as `010.0.0.0/8`, which some read as octal. Here they are refused.
const HOSTS: [&str; 13] = [
    "*",
    "*",
    "*",
    "10.1.2.3",
    "10.1.2.4",
    "10.0.0.0/8",
    "10.1.2.2/31",
    "0.0.0.0/0",
    "11.0.0.0/8",
    "fd00:0:0:0:0:0:0:1",
    "fd00::/8",
    "::/0",
    "host.example",
];
const ADDRESSES: [&str; 4] = ["10.1.2.3", "10.1.2.4", "192.168.0.1", "fd00:0:0:0:0:0:0:1"];

/// Numbers that look random and are the same in every run.
struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        let end = u64::try_from(end).expect("it fits");
        usize::try_from((mixed ^ (mixed >> 31)) % end).expect("it fits")
    }

    fn of<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    fn some<T: Copy, const N: usize>(&mut self, all: &[T]) -> [T; N] {
        std::array::from_fn(|_| self.of(all))
    }
}

/// The words of one set of rules and its questions: few, so that they meet.
struct Words {
    resources: [ResourceKind; 2],
    names: [&'static str; 4],
    principals: [&'static str; 2],
    hosts: [&'static str; 2],
    addresses: [&'static str; 2],
    operations: [Operation; 2],
}

impl Words {
    fn choose(random: &mut Random) -> Self {
        Self {
            resources: [ResourceKind::Topic, random.of(ResourceKind::ALL)],
            names: random.some(&NAMES),
            principals: random.some(&PRINCIPALS),
            hosts: random.some(&HOSTS),
            addresses: random.some(&ADDRESSES),
            operations: random.some(Operation::ALL),
        }
    }

    fn acl(&self, random: &mut Random) -> Acl {
        let principal = match random.below(4) {
            0 => "User:*",
            _ => random.of(&self.principals),
        };
        let operation = match random.below(4) {
            0 => random.of(Operation::ALL),
            _ => random.of(&self.operations),
        };
        Acl {
            resource: random.of(&self.resources),
            pattern: random.of(PatternKind::ALL),
            name: random.of(&self.names).into(),
            principal: Principal::parse(principal).expect("a principal"),
            host: Host::new(random.of(&self.hosts)),
            operation,
            permission: random.of(&[Permission::Allow, Permission::Allow, Permission::Deny]),
        }
    }
}

/// A question as text for Kafka, and what is answered here.
struct Asked {
    text: String,
    is_allowed: bool,
    set: usize,
}

/// Writes the sets of rules and the questions for Kafka, and answers them here.
fn ask_ours(random: &mut Random, text: &mut String) -> Vec<Asked> {
    let mut asked = Vec::with_capacity(SETS * QUESTIONS);
    for set in 0..SETS {
        let policy = AuthorizerConfig {
            super_users: BTreeSet::from([Principal::user("root")]),
            allows_without_acl: random.below(4) == 0,
        };
        writeln!(text, "policy\tUser:root\t{}", policy.allows_without_acl).expect("a String");
        let (words, mut acls) = (Words::choose(random), AclSet::default());
        for _ in 0..random.below(9) {
            let acl = words.acl(random);
            if acls.insert(acl.clone()) {
                writeln!(text, "{}", line(&acl)).expect("a String");
            }
        }
        for _ in 0..QUESTIONS {
            let question = question(random, &words, &acls, &policy, set);
            text.push_str(&question.text);
            text.push('\n');
            asked.push(question);
        }
    }
    asked
}

fn line(acl: &Acl) -> String {
    let Acl {
        resource,
        pattern,
        name,
        principal,
        host,
        operation,
        permission,
    } = acl;
    format!("acl\t{resource}\t{pattern}\t{name}\t{principal}\t{host}\t{operation}\t{permission}")
}

fn question(
    random: &mut Random,
    words: &Words,
    acls: &AclSet,
    policy: &AuthorizerConfig,
    set: usize,
) -> Asked {
    let principal = Principal::parse(random.of(&words.principals)).expect("a principal");
    let address = random.of(&words.addresses);
    let host: IpAddr = address.parse().expect("an address");
    let (operation, resource) = (random.of(&words.operations), random.of(&words.resources));
    let about = format!("{principal}\t{address}\t{operation}\t{resource}");
    if random.below(3) == 0 {
        return Asked {
            text: format!("any\t{about}"),
            is_allowed: acls.allows_any(policy, &principal, host, operation, resource),
            set,
        };
    }
    let name = random.of(&words.names);
    let action = AuthorizationAction {
        principal: &principal,
        host,
        operation,
        resource,
        name,
    };
    Asked {
        text: format!("one\t{about}\t{name}"),
        is_allowed: acls.decide(policy, &action).is_allowed,
        set,
    }
}

/// Compiles the program that asks Kafka, and gives it the questions.
fn ask_kafka(libs: &Path, questions: &str) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    let source =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/authorizer/Authorizer.java");
    let jars = format!("{}/*", libs.display());
    let compiled = Command::new("javac")
        .args(["-cp", &jars, "-d"])
        .args([folder.path(), &source])
        .status();
    assert!(compiled.expect("a JDK").success());
    let input = folder.path().join("questions");
    fs::write(&input, questions).expect("room");
    let answered = Command::new("java")
        .args(["-XX:+UseSerialGC", "-Xmx512m", "-cp"])
        .arg(format!("{jars}:{}", folder.path().display()))
        .args([Path::new("Authorizer"), &input])
        .stderr(Stdio::inherit())
        .output();
    let answered = answered.expect("a JVM");
    assert!(answered.status.success());
    String::from_utf8(answered.stdout).expect("text")
}

#[test]
#[ignore = "needs KAFKA_LIBS"]
fn kafkas_authorizer_gives_the_same_answers() {
    let libs = PathBuf::from(std::env::var_os("KAFKA_LIBS").expect("needs KAFKA_LIBS"));
    let mut text = String::new();
    let asked = ask_ours(&mut Random(1), &mut text);
    let answers = ask_kafka(&libs, &text);
    let sets: Vec<&str> = text.split("policy\t").skip(1).collect();
    let mut different = Vec::new();
    let (mut allowed, mut answered) = (0, 0);
    for (ours, theirs) in asked.iter().zip(answers.lines()) {
        answered += 1;
        allowed += usize::from(ours.is_allowed);
        if ours.is_allowed != (theirs == "ALLOWED") {
            different.push(format!(
                "{}: {theirs} in Kafka, with {}",
                ours.text, sets[ours.set]
            ));
        }
    }
    assert_eq!(answered, SETS * QUESTIONS);
    // Both answers are common, so that the comparison says something.
    assert!(
        (answered / 5..answered * 4 / 5).contains(&allowed),
        "{allowed}"
    );
    different.sort_by_key(String::len);
    let first = different.iter().take(5).cloned().collect::<String>();
    assert!(
        different.is_empty(),
        "{} differ, such as\n{first}",
        different.len()
    );
}
