//! Good and bad chains, each judged in a real handshake: by this crate, and by Kafka.

use rcgen::ExtendedKeyUsagePurpose::{Any, ClientAuth, ServerAuth};
use rcgen::KeyUsagePurpose::{DigitalSignature, KeyEncipherment};
use rcgen::{
    BasicConstraints, CustomExtension, DnType, DnValue, ExtendedKeyUsagePurpose, GeneralSubtree,
    IsCa, KeyUsagePurpose, NameConstraints, SanType,
};
use tokio::net::{TcpListener, TcpStream};
use x509_cert::der::Encode as _;
use x509_cert::der::asn1::{Ia5String, ObjectIdentifier};
use x509_cert::ext::pkix::certpolicy::PolicyInformation;
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{self, PolicyMapping};

use super::certificates::{CertificateDraft, TestCertificate, ca, leaf};
use super::handshake::{HOST, HandshakeCase};
use super::{KafkaPeer, Keys, settings_of};
use crate::tls::ReloadingTlsAcceptor;

/// A peer's chain, a truststore, and the verdicts.
struct ChainCase {
    name: &'static str,
    chain: String,
    key: String,
    trusted: String,
    /// The name under which a client dials the peer.
    host: &'static str,
    is_accepted_as_server: bool,
    is_accepted_as_client: bool,
}

const BOTH: [bool; 2] = [true, true];
const SERVER: [bool; 2] = [true, false];
const CLIENT: [bool; 2] = [false, true];
const NEITHER: [bool; 2] = [false, false];

fn case(
    name: &'static str,
    accepted: [bool; 2],
    chain: &[&TestCertificate],
    trusted: &[&TestCertificate],
) -> ChainCase {
    let pem = |all: &[&TestCertificate]| all.iter().map(|one| one.pem.replace('\n', " ")).collect();
    ChainCase {
        name,
        chain: pem(chain),
        key: chain[0].key.replace('\n', " "),
        trusted: pem(trusted),
        host: HOST,
        is_accepted_as_server: accepted[0],
        is_accepted_as_client: accepted[1],
    }
}

fn host() -> CertificateDraft {
    leaf("node", &[HOST])
}

/// Certificates that a trusted root has signed itself.
#[rustfmt::skip] // One case, one line.
fn direct_cases(root: &TestCertificate) -> Vec<ChainCase> {
    let direct = |name, accepted, draft: CertificateDraft| case(name, accepted, &[&draft.by(root)], &[root]);
    let at = |host, case| ChainCase { host, ..case };
    let extended = |purposes: &[ExtendedKeyUsagePurpose]| host().with(|params| params.extended_key_usages = purposes.to_vec());
    let usage = |purpose: KeyUsagePurpose| host().with(|params| params.key_usages = vec![purpose]);
    let unknown = |is_critical| host().with(|params| {
        let mut extension = CustomExtension::from_oid_content(&[1, 3, 6, 1, 4, 1, 99_999, 1], vec![5, 0]);
        extension.set_criticality(is_critical);
        params.custom_extensions.push(extension);
    });
    vec![
        direct("plain", BOTH, host()),
        direct("RSA", BOTH, host().with_key(&rcgen::PKCS_RSA_SHA256)),
        direct("P-384", BOTH, host().with_key(&rcgen::PKCS_ECDSA_P384_SHA384)),
        direct("P-521", BOTH, host().with_key(&rcgen::PKCS_ECDSA_P521_SHA512)),
        direct("Ed25519", BOTH, host().with_key(&rcgen::PKCS_ED25519)),
        direct("expired", NEITHER, host().expired()),
        direct("not valid yet", NEITHER, host().with(|params| params.not_before = rcgen::date_time_ymd(4000, 1, 1))),
        direct("version 1", BOTH, leaf(HOST, &[]).version_1()),
        direct("version 1, expired", NEITHER, leaf(HOST, &[]).version_1().expired()),
        direct("version 1, another host", CLIENT, leaf("other.example.com", &[]).version_1()),
        direct("a CA as the peer", BOTH, ca(HOST)),
        direct("serverAuth", SERVER, extended(&[ServerAuth])),
        direct("clientAuth", CLIENT, extended(&[ClientAuth])),
        direct("any extended usage", BOTH, extended(&[Any])),
        direct("digitalSignature", BOTH, usage(DigitalSignature)),
        direct("keyEncipherment alone", NEITHER, usage(KeyEncipherment)),
        direct("unknown extension", BOTH, unknown(false)),
        direct("unknown critical extension", NEITHER, unknown(true)),
        direct("another host", CLIENT, leaf("node", &["other.example.com"])),
        direct("host in upper case", BOTH, leaf("node", &["KAFKA.example.com"])),
        direct("host in CN alone", BOTH, leaf(HOST, &[])),
        direct("host in CN, another DNS name", CLIENT, leaf(HOST, &["other.example.com"])),
        direct("host in CN, and an address", BOTH, leaf(HOST, &["10.0.0.1"])),
        direct("wildcard", BOTH, leaf("node", &["*.example.com"])),
        direct("wildcard in CN", BOTH, leaf("*.example.com", &[])),
        direct("wildcard in a T61String", BOTH, leaf("", &[]).with(|params| params.distinguished_name.push(DnType::CommonName, DnValue::TeletexString("*.example.com".try_into().unwrap())))),
        direct("NumericString and VisibleString", BOTH, host().patched(|fields| fields.subject = "CN=#12023432,O=#1a0161".parse().unwrap())),
        direct("NUL in CN", CLIENT, leaf("kafka.example.com\0.other", &[])),
        direct("wildcard in a label", BOTH, leaf("node", &["kaf*.example.com"])),
        direct("nsCertType of a server", SERVER, host().with(|params| params.custom_extensions = vec![CustomExtension::from_oid_content(&[2, 16, 840, 1, 113_730, 1, 1], vec![3, 2, 6, 0x40])])),
        direct("wildcard alone", CLIENT, leaf("*", &[])),
        at("a.kafka.example.com", direct("wildcard for two labels", CLIENT, leaf("node", &["*.example.com"]))),
        at("example.com", direct("wildcard for no label", CLIENT, leaf("node", &["*.example.com"]))),
        at("10.0.0.1", direct("address", BOTH, leaf("node", &["10.0.0.1"]))),
        at("10.0.0.2", direct("another address", CLIENT, leaf("node", &["10.0.0.1"]))),
        at("10.0.0.1", direct("address in CN", CLIENT, leaf("10.0.0.1", &[]))),
    ]
}

#[rustfmt::skip] // One case, one line.
fn truststore_cases(root: &TestCertificate) -> Vec<ChainCase> {
    let pinned = |name, accepted, own: TestCertificate| case(name, accepted, &[&own], &[&own]);
    let under = |name, accepted, issuer: CertificateDraft| {
        let issuer = issuer.self_signed();
        case(name, accepted, &[&host().by(&issuer)], &[&issuer])
    };
    let impostor = ca("root").self_signed();
    vec![
        pinned("self-signed, pinned", BOTH, host().self_signed()),
        pinned("self-signed CA, pinned", BOTH, ca(HOST).self_signed()),
        pinned("self-signed version 1, pinned", BOTH, leaf(HOST, &[]).version_1().self_signed()),
        pinned("pinned without its issuer", BOTH, host().by(root)),
        pinned("pinned, expired", BOTH, host().expired().self_signed()),
        pinned("pinned, another host", CLIENT, leaf("other.example.com", &[]).self_signed()),
        case("self-signed, not trusted", NEITHER, &[&host().self_signed()], &[root]),
        case("the pinned name with another key", NEITHER, &[&host().self_signed()], &[&host().self_signed()]),
        case("a sibling is pinned", NEITHER, &[&host().by(root), root], &[&leaf("sibling", &[]).by(root)]),
        case("followed by a pinned stranger", NEITHER, &[&host().self_signed(), root], &[root]),
        case("unknown issuer", NEITHER, &[&host().by(&ca("other").self_signed())], &[root]),
        case("the root's name with another key", NEITHER, &[&host().by(&impostor), &impostor], &[root]),
        case("version 1, forged", NEITHER, &[&leaf(HOST, &[]).version_1().by(&impostor)], &[root]),
        case("two roots of one name", BOTH, &[&host().by(root)], &[&impostor, root]),
        under("root with the leaf's own name", BOTH, host().with(|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained)).with(|params| params.subject_alt_names.clear())),
        under("RSA root", BOTH, ca("r").with_key(&rcgen::PKCS_RSA_SHA256)),
        under("root of version 1", BOTH, ca("r").version_1()),
        under("expired root", BOTH, ca("r").expired()),
        under("signed by a pinned leaf", NEITHER, leaf("r", &[])),
        under("root without basicConstraints", NEITHER, leaf("r", &["r"]).with(|params| params.is_ca = IsCa::NoCa)),
        under("root without keyCertSign", NEITHER, ca("r").with(|params| params.key_usages = vec![DigitalSignature])),
    ]
}

#[rustfmt::skip] // One case, one line.
fn intermediate_cases(root: &TestCertificate) -> Vec<ChainCase> {
    let through = |name, accepted, draft: CertificateDraft, issuer: CertificateDraft| {
        let issuer = issuer.by(root);
        case(name, accepted, &[&draft.by(&issuer), &issuer], &[root])
    };
    let only = |domain: &str| ca("i").with(|params| {
        let permitted_subtrees = vec![GeneralSubtree::DnsName(domain.to_owned())];
        params.name_constraints = Some(NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() });
    });
    let upper = ca("upper").by(root);
    let lower = ca("lower").by(&upper);
    let last = ca("last").with(|params| params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0))).by(root);
    let too_deep = ca("too deep").by(&last);
    vec![
        through("intermediate", BOTH, host(), ca("i")),
        through("version 1 below an intermediate", BOTH, leaf(HOST, &[]).version_1(), ca("i")),
        through("expired intermediate", NEITHER, host(), ca("i").expired()),
        through("intermediate that is no CA", NEITHER, host(), leaf("i", &[])),
        through("intermediate of version 1", NEITHER, host(), ca("i").version_1()),
        through("intermediate without keyCertSign", NEITHER, host(), ca("i").with(|params| params.key_usages = vec![DigitalSignature])),
        through("within name constraints", BOTH, host(), only("example.com")),
        through("outside name constraints", NEITHER, host(), only("example.org")),
        through("CN within name constraints", BOTH, leaf(HOST, &[]), only("example.com")),
        through("CN outside name constraints", NEITHER, leaf(HOST, &[]), only("example.org")),
        case("with the root", BOTH, &[&host().by(&upper), &upper, root], &[root]),
        case("missing intermediate", NEITHER, &[&host().by(&lower), &lower], &[root]),
        case("intermediates out of order", BOTH, &[&host().by(&lower), &upper, &lower], &[root]),
        case("only the intermediate is trusted", BOTH, &[&host().by(&upper), &upper, root], &[&upper]),
        case("path length 0", BOTH, &[&host().by(&last), &last], &[root]),
        case("path length exceeded", NEITHER, &[&host().by(&too_deep), &too_deep, &last], &[root]),
    ]
}

/// A CA certifies its new key with its old one, which alone is trusted.
#[rustfmt::skip] // One case, one line.
fn rollover_cases(root: &TestCertificate) -> Vec<ChainCase> {
    let through = |name, accepted, link: TestCertificate, old| case(name, accepted, &[&host().by(&link), &link], &[old]);
    let (expired, upper) = (ca("root").expired().self_signed(), ca("upper").by(root));
    let second = ca("root").by(root);
    let third = ca("root").by(&second);
    vec![
        through("new key", BOTH, ca("root").by(root), root),
        through("new key of an expired root", BOTH, ca("root").by(&expired), &expired),
        through("new key of a trusted intermediate", BOTH, ca("upper").by(&upper), &upper),
        through("new key, expired", NEITHER, ca("root").expired().by(root), root),
        through("new key that is no CA", NEITHER, leaf("root", &[]).by(root), root),
        through("new key from a stranger", NEITHER, ca("root").by(&ca("root").self_signed()), root),
        case("two new keys", BOTH, &[&host().by(&third), &third, &second, root], &[root]),
    ]
}

/// Adds the extension `2.5.29.{id}`.
fn with_extension(draft: CertificateDraft, id: u64, der: Vec<u8>) -> CertificateDraft {
    let extension = CustomExtension::from_oid_content(&[2, 5, 29, id], der);
    draft.with(|params| params.custom_extensions.push(extension))
}

/// Adds name constraints. rcgen cannot express those on URIs.
fn constrained(
    draft: CertificateDraft,
    permitted: Option<GeneralName>,
    excluded: Option<GeneralName>,
) -> CertificateDraft {
    let subtrees = |base| {
        vec![pkix::constraints::name::GeneralSubtree {
            base,
            minimum: 0,
            maximum: None,
        }]
    };
    let constraints = pkix::NameConstraints {
        permitted_subtrees: permitted.map(subtrees),
        excluded_subtrees: excluded.map(subtrees),
    };
    with_extension(draft, 30, constraints.to_der().unwrap())
}

fn dns(name: &str) -> Option<GeneralName> {
    Some(GeneralName::DnsName(Ia5String::new(name).unwrap()))
}

/// A chain in which each draft is signed by the next, and the last by `root`.
fn descending(
    name: &'static str,
    accepted: [bool; 2],
    drafts: Vec<CertificateDraft>,
    root: &TestCertificate,
) -> ChainCase {
    let mut chain: Vec<TestCertificate> = Vec::new();
    for draft in drafts.into_iter().rev() {
        chain.push(draft.by(chain.last().unwrap_or(root)));
    }
    let chain: Vec<&TestCertificate> = chain.iter().rev().collect();
    case(name, accepted, &chain, &[root])
}

/// Four CAs that have `count` policies. Each maps every policy to `targets` policies, and lists it `repeats` times.
fn policy_chain(count: usize, targets: usize, repeats: usize) -> Vec<CertificateDraft> {
    let oid = |n: usize| ObjectIdentifier::new(&format!("1.3.6.1.4.1.99999.{n}")).unwrap();
    let policies: Vec<PolicyInformation> = (0..count * repeats)
        .map(|n| PolicyInformation {
            policy_identifier: oid(n % count),
            policy_qualifiers: None,
        })
        .collect();
    let mappings: Vec<PolicyMapping> = (0..count * targets)
        .map(|n| PolicyMapping {
            issuer_domain_policy: oid(n % count),
            subject_domain_policy: oid((n + n / count + 1) % count),
        })
        .collect();
    let cas = ["a", "b", "c", "d"].map(|name| {
        let draft = with_extension(ca(name), 32, policies.to_der().unwrap());
        with_extension(draft, 33, mappings.to_der().unwrap())
    });
    std::iter::once(host()).chain(cas).collect()
}

/// What a CA below the root can sign to evade its constraints.
#[rustfmt::skip] // One case, one line.
fn constraint_cases(root: &TestCertificate) -> Vec<ChainCase> {
    let chain = |name, accepted, drafts| descending(name, accepted, drafts, root);
    let only = |name, base| constrained(ca(name), base, None);
    let except = |base| constrained(ca("i"), None, base);
    let subject = |name: &str| Some(GeneralName::DirectoryName(name.parse().unwrap()));
    let uri = |name: &str| Some(GeneralName::UniformResourceIdentifier(Ia5String::new(name).unwrap()));
    let with_uri = |uri: &str| host().with(|params| params.subject_alt_names.push(SanType::URI(uri.try_into().unwrap())));
    let with_mail = |mail: &str| host().with(|params| params.subject_alt_names.push(SanType::Rfc822Name(mail.try_into().unwrap())));
    // Self-issued CAs are exempt from name constraints, but add their own.
    let widened = |own, inner: Option<GeneralName>, outer| vec![own, only("i", inner.clone()), only("i", inner), only("i", outer)];
    let unnamed = ca("").with(|params| params.distinguished_name = rcgen::DistinguishedName::new());
    let shallow = ca("r").with(|params| params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0))).self_signed();
    vec![
        chain("subject permitted by three CAs", BOTH, widened(host(), subject("CN=node"), subject("CN=NODE"))),
        chain("subject permitted only by lower CAs", NEITHER, widened(host(), subject("CN=node"), subject("CN=other"))),
        chain("excluded subject in upper case", NEITHER, vec![leaf("JOSÉ", &[HOST]), except(subject("CN=josé"))]),
        chain("host permitted only by lower CAs", NEITHER, widened(host(), dns("example.com"), dns("example.org"))),
        chain("URI permitted only by lower CAs", NEITHER, widened(with_uri("spiffe://a.example/x"), uri("a.example"), uri("b.example"))),
        chain("permitted URI", BOTH, vec![with_uri("spiffe://user@a.example:1/x"), only("i", uri("a.example"))]),
        chain("URI in a permitted domain", BOTH, vec![with_uri("spiffe://a.example/x"), only("i", uri(".example"))]),
        chain("URI below an excluded host", BOTH, vec![with_uri("spiffe://b.a.example/x"), except(uri("a.example"))]),
        chain("permitted host in a URI's path", NEITHER, vec![with_uri("spiffe://b.example/@a.example"), only("i", uri("a.example"))]),
        chain("excluded URI with @ in its path", NEITHER, vec![with_uri("spiffe://b.example/@a.example"), except(uri("b.example"))]),
        chain("URI without a host", NEITHER, vec![with_uri("file:///x"), except(uri("b.example"))]),
        chain("excluded e-mail address with two @", NEITHER, vec![with_mail("\"a@b\"@c.example"), except(Some(GeneralName::Rfc822Name(Ia5String::new("c.example").unwrap())))]),
        chain("empty excluded DNS name", NEITHER, vec![host(), except(dns(""))]),
        chain("empty permitted subtrees", BOTH, vec![host(), with_extension(ca("i"), 30, vec![0x30, 2, 0xa0, 0])]),
        chain("wildcard beside an excluded host", BOTH, vec![leaf("node", &["*.example.com"]), except(dns("other.example.com"))]),
        chain("name constraints twice", NEITHER, vec![host(), constrained(only("i", dns("example.com")), dns("example.org"), None)]),
        chain("basicConstraints twice", NEITHER, vec![host(), with_extension(ca("i"), 19, vec![0x30, 0])]),
        chain("intermediate without a subject", NEITHER, vec![host(), unnamed]),
        chain("intermediate for e-mail only", BOTH, vec![host(), ca("i").with(|params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::EmailProtection])]),
        chain("many policies", BOTH, policy_chain(12, 2, 1)),
        descending("path length of the root exceeded", BOTH, vec![host(), ca("i")], &shallow),
    ]
}

/// Chains that Java 17 accepts in both roles.
#[rustfmt::skip] // One case, one line.
fn stricter_cases(root: &TestCertificate) -> Vec<ChainCase> {
    let only = |name, domain| constrained(ca(name), dns(domain), None);
    let except_host = || constrained(ca("i"), None, dns(HOST));
    let only_uri = |name| constrained(ca(name), Some(GeneralName::UniformResourceIdentifier(Ia5String::new("a.example").unwrap())), None);
    let with_uri = host().with(|params| params.subject_alt_names.push(SanType::URI("spiffe://a.example/x".try_into().unwrap())));
    let [own, other] = ["1.3.6.1.1", "1.3.6.1.2"].map(ObjectIdentifier::new_unwrap);
    let with_policy = |draft| with_extension(draft, 32, vec![PolicyInformation { policy_identifier: own, policy_qualifiers: None }].to_der().unwrap());
    let mappings = [own, other].map(|target| PolicyMapping { issuer_domain_policy: own, subject_domain_policy: target });
    let requires_policy = with_extension(with_policy(ca("i")), 36, vec![0x30, 3, 0x80, 1, 0]);
    vec![
        descending("wildcard for an excluded host", CLIENT, vec![leaf("node", &["*.example.com"]), except_host()], root),
        descending("host not permitted by the root", NEITHER, vec![host(), only("lower CA", "example.com"), only("upper CA", "example.com")], &only("r", "example.org").self_signed()),
        descending("URI permitted by two CAs", NEITHER, vec![with_uri, only_uri("a"), only_uri("b")], root),
        descending("required policy mapped to itself and another", NEITHER, vec![with_policy(host()), with_extension(requires_policy, 33, mappings.to_der().unwrap())], root),
        descending("policy tree grown by mappings", NEITHER, policy_chain(6, 6, 1), root),
        descending("policy tree grown by repetition", NEITHER, policy_chain(1, 1, 8), root),
    ]
}

/// The handshakes in which the verdict is Kafka's.
fn handshakes() -> Vec<(String, bool, HandshakeCase)> {
    handshakes_of(&[
        direct_cases,
        truststore_cases,
        intermediate_cases,
        rollover_cases,
        constraint_cases,
    ])
}

/// Each case in both roles and with both versions of TLS: its name, and whether it is accepted.
fn handshakes_of(
    tables: &[fn(&TestCertificate) -> Vec<ChainCase>],
) -> Vec<(String, bool, HandshakeCase)> {
    let root = ca("root").self_signed();
    let cases: Vec<ChainCase> = tables.iter().flat_map(|table| table(&root)).collect();
    let judge = host().self_signed();
    let own = case("", BOTH, &[&judge], &[&judge]);
    let keys = |own: &ChainCase, trusted: &str, version: &str| -> Keys {
        vec![
            ("ssl.keystore.type", "PEM".to_owned()),
            ("ssl.keystore.key", own.key.clone()),
            ("ssl.keystore.certificate.chain", own.chain.clone()),
            ("ssl.truststore.type", "PEM".to_owned()),
            ("ssl.truststore.certificates", trusted.to_owned()),
            ("ssl.enabled.protocols", version.to_owned()),
        ]
    };
    let mut handshakes = Vec::new();
    for case in &cases {
        for version in ["TLSv1.3", "TLSv1.2"] {
            let roles = [
                ("server", Some(case.host), case.is_accepted_as_server),
                ("client", None, case.is_accepted_as_client),
            ];
            handshakes.extend(roles.map(|(role, host, is_accepted)| {
                (
                    format!("{}, as {role}, {version}", case.name),
                    is_accepted,
                    HandshakeCase {
                        presenter: keys(case, &own.trusted, version),
                        judge: keys(&own, &case.trusted, "TLSv1.2,TLSv1.3"),
                        host,
                    },
                )
            }));
        }
    }
    handshakes
}

#[tokio::test]
async fn each_chain_gets_the_verdict_of_the_table() {
    let mut mismatches = Vec::new();
    let stricter = handshakes_of(&[stricter_cases]);
    for (name, is_accepted, handshake) in handshakes().into_iter().chain(stricter) {
        let verdict = handshake.verdict().await;
        if verdict.is_ok() != is_accepted {
            mismatches.push(format!("{name}: {verdict:?}"));
        }
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");
}

mod kafka_oracle {
    use super::*;

    #[tokio::test]
    #[ignore = "needs KAFKA_LIBS"]
    async fn kafka_gives_the_same_verdicts_and_principals() {
        let mut kafka = KafkaPeer::start();
        let mut mismatches = Vec::new();
        for (name, _, handshake) in handshakes() {
            let (ours, kafkas) = (
                handshake.verdict().await,
                handshake.verdict_of(&mut kafka).await,
            );
            if ours.as_ref().ok() != kafkas.as_ref().ok() {
                mismatches.push(format!("{name}: {ours:?}; Kafka: {kafkas:?}"));
            }
        }
        for (name, _, handshake) in handshakes_of(&[stricter_cases]) {
            if let Err(reason) = handshake.verdict_of(&mut kafka).await {
                mismatches.push(format!("{name}: Kafka: {reason}"));
            }
        }
        assert!(mismatches.is_empty(), "{mismatches:#?}");
    }
}

#[tokio::test]
async fn a_client_that_no_mapping_rule_matches_is_rejected_unless_it_logs_in() {
    let (_, _, mut handshake) = handshakes()
        .into_iter()
        .find(|(_, _, handshake)| handshake.host.is_none())
        .unwrap();
    handshake
        .judge
        .push(("ssl.client.auth", "required".to_owned()));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    for (rule, has_sasl, is_accepted) in [
        ("node", false, true),
        ("other", false, false),
        ("other", true, true),
    ] {
        let mut keys = handshake.judge.clone();
        keys.push((
            "ssl.principal.mapping.rules",
            format!("RULE:^CN=({rule})$/$1/"),
        ));
        let acceptor = ReloadingTlsAcceptor::new(settings_of(&keys).with_sasl(has_sasl)).unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap())
            .await
            .unwrap();
        let judging = async { acceptor.accept_any(socket).await.is_ok() };
        let presenting = handshake.present(listener.accept().await.unwrap().0);
        assert_eq!(
            tokio::join!(Box::pin(judging), Box::pin(presenting)).0,
            is_accepted,
            "{rule}"
        );
    }
}
