use super::*;
use crate::Properties;
use crate::server::{ServerConfig, StartupContext};
use crate::testing::FakeSystem;

const TLS: &str = "listeners=SSL://localhost:1\nssl.truststore.location=/ca";
const REVOCATION: &str = "-Dcom.sun.net.ssl.checkRevocation=true";
const FILES: [(&str, &str); 5] = [
    (
        "/args",
        "# -Dc=1\r\n-Df=\"a b\" #-Dh=1\r\n\"-Di=tr\\\r\n   ue\" -Dj=\"open\n-Dk=1",
    ),
    ("/vm", "-Dv='1 2'"),
    ("/loop", "@/loop"),
    (
        "/dns",
        "networkaddress.cache.ttl=30\njdk.sasl.disabledMechanisms=CRAM-MD5\njdk.tls.disabledAlgorithms=SSLv3, \\\n TLSv1",
    ),
    (
        "/strict",
        "\u{feff}jdk.certpath.disabledAlgorithms=MD5, RSA keySize < 4096\r\n",
    ),
];

fn error(file: &str, variables: &[(&str, &str)]) -> String {
    let context = StartupContext {
        host_name: "here".to_owned(),
        has_file: true,
    };
    let config = ServerConfig::new(Properties::parse(file).unwrap(), &context).unwrap();
    let checked = check_server(&config, &FakeSystem::new(variables, &FILES));
    checked.map_or_else(|problems| problems.to_string(), |()| String::new())
}

/// The expected values are those of `java -XshowSettings:properties`.
#[test]
fn jvm_options_have_javas_precedence_quoting_and_files() {
    let variables = [
        (
            "JAVA_TOOL_OPTIONS",
            "-Da=tool -Dt=\"a b\"c -D'q'=1 -XX:VMOptionsFile=/vm",
        ),
        ("JDK_JAVA_OPTIONS", "-Da=jdk -Db=jdk @/args"),
        ("KAFKA_OPTS", "-Db=cli -Dd=cli"),
        ("_JAVA_OPTIONS", "-Dd=last"),
    ];
    let options = JvmOptions::read(&FakeSystem::new(&variables, &FILES));
    let pairs = options
        .properties
        .iter()
        .map(|(name, (value, _))| format!("{name}={value}"));
    assert_eq!(
        Vec::from_iter(pairs).join(","),
        "a=jdk,b=cli,d=last,f=a b,i=true,j=open,k=1,q=1,t=a bc,v=1 2"
    );
}

#[test]
fn a_kerberos_client_names_the_options_that_it_ignores() {
    let options = "-Dsun.security.krb5.principal=ana -Djava.security.krb5.realm=A";
    let system = FakeSystem::new(&[("KAFKA_OPTS", options)], &[]);
    for (mechanism, count) in [("GSSAPI", 2), ("PLAIN", 0)] {
        let get = |key: &str| match key {
            "security.protocol" => Some("SASL_PLAINTEXT"),
            "sasl.mechanism" => Some(mechanism),
            _ => None,
        };
        assert_eq!(client_warnings(get, &system).len(), count);
    }
}

#[test]
fn a_jwks_url_without_tls_must_be_listed_exactly() {
    let file = "listeners=SASL_PLAINTEXT://localhost:1\nsasl.enabled.mechanisms=OAUTHBEARER\n\
                sasl.oauthbearer.jwks.endpoint.url=http://id.test:8080/keys\n\
                sasl.oauthbearer.expected.issuer=id\nsasl.oauthbearer.expected.audience=kafka";
    let with = |urls: &str| {
        let option = format!("-D{}={urls}", OAuthEndpoint::ALLOWED_URLS);
        error(file, &[("KAFKA_OPTS", &option)])
    };
    assert!(error(file, &[]).contains(OAuthEndpoint::ALLOWED_URLS));
    for other in [
        "",
        "*",
        "http://id.test:8080/",
        "http://id.test/keys",
        "https://id.test:8080/keys",
    ] {
        assert!(with(other).contains("without TLS"), "{other}");
    }
    assert_eq!(with("file:/token,http://id.test:8080/keys"), "");
}

#[test]
fn check_server_finds_revocation_in_every_variable_and_spelling() {
    for variable in VARIABLES {
        for options in [
            format!("-Xmx1g\t{REVOCATION}\r\n"),
            format!("'{REVOCATION}'"),
            format!("\"-Xmx1g {REVOCATION}\""),
            format!("-Dname=o'neil {REVOCATION}"),
            REVOCATION.replace("true", "\"TRUE\""),
        ] {
            let error = error(TLS, &[(variable, &options), ("KAFKA_DEBUG", "y")]);
            assert!(
                error.contains(variable) && error.contains("raudal.ssl.crl.location"),
                "{variable}={options}"
            );
        }
    }
}

#[test]
fn check_server_rejects_restrictions_only_where_tls_is_used() {
    for (options, expected) in [
        (
            "-Djdk.tls.server.cipherSuites=TLS_AES_256_GCM_SHA384",
            "ssl.cipher.suites",
        ),
        ("-Djdk.tls.maxCertificateChainLength=1", "no equivalent"),
        ("-Djavax.net.ssl.trustStore=/ca", "ssl.truststore.location"),
        (
            "-Djava.security.properties==file:/strict",
            "jdk.certpath.disabledAlgorithms",
        ),
        ("-Djava.security.properties=/missing", "cannot be read"),
        ("@/missing", "cannot be read"),
    ] {
        let variables = [("KAFKA_OPTS", options)];
        assert!(
            error("listeners=SSL://localhost:1", &variables).contains(expected),
            "{options}"
        );
        assert_eq!(error("", &variables), "");
    }
}

#[test]
fn check_server_accepts_options_that_restrict_nothing() {
    let options = "-Dcom.sun.net.ssl.checkRevocation=false -Dcom.sun.security.enableCRLDP=true @/loop \
        -Djdk.tls.client.protocols=TLSv1.2 -Djdk.tls.ephemeralDHKeySize=2048 -Djdk.tls.namedGroups= \
        -Djdk.tls.server.protocols=TLSv1.3 -Djdk.tls.disabledAlgorithms=TLSv1.2 \
        -Djavax.net.ssl.trustStore=/jmx -Djava.security.properties=/dns -Djava.security.manager=allow";
    assert_eq!(
        error(
            TLS,
            &[("JAVA_TOOL_OPTIONS", REVOCATION), ("KAFKA_OPTS", options)]
        ),
        ""
    );
    assert_eq!(error(TLS, &[(DEBUG_VARIABLE, REVOCATION)]), "");
}

#[test]
fn check_server_rejects_https_options_only_with_an_https_provider() {
    let file = "listeners=SASL_PLAINTEXT://localhost:1\nsasl.enabled.mechanisms=OAUTHBEARER\n\
        sasl.oauthbearer.expected.issuer=i\nsasl.oauthbearer.expected.audience=a\nsasl.oauthbearer.jwks.endpoint.url";
    for option in [
        "-Djavax.net.ssl.trustStore=/ca",
        "-Djdk.tls.client.protocols=TLSv1.3",
    ] {
        let variables = [
            ("KAFKA_OPTS", option),
            ("EXTRA_ARGS", "-Djava.security.properties=/dns"),
        ];
        assert!(error(&format!("{file}=https://localhost/keys"), &variables).contains(option));
        assert_eq!(
            error(&format!("{file}=http://localhost/keys"), &variables),
            ""
        );
    }
}

#[test]
fn client_warnings_name_only_options_that_a_java_client_would_use() {
    let passes = |file: &str, options| {
        let file = Properties::parse(file).unwrap();
        client_warnings(
            |key| file.get(key),
            &FakeSystem::new(&[("KAFKA_OPTS", options)], &[]),
        )
        .is_empty()
    };
    let (tls, store) = (
        "security.protocol=sasl_ssl",
        "-Djavax.net.ssl.trustStore=/ca",
    );
    assert!(!passes(tls, REVOCATION) && !passes(tls, store));
    assert!(passes("", REVOCATION));
    assert!(passes(tls, "-Djdk.tls.server.cipherSuites=X"));
    assert!(passes(&format!("{tls}\nssl.ca.location=probe"), store));
}
