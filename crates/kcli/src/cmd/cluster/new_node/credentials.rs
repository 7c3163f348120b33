//! The steps that give a new node its certificate, its principal and the files that its configuration names.

use std::collections::BTreeSet;

use config::listing::{BrokerConfigListing, ListedConfig};

use super::{FILE, NewNode, SetupStep, properties};
use crate::cmd::cluster::settings::ListedBroker;
use crate::cmd::security::{CA_FILE, NODE_FILE, node_name};
use crate::machines::remote_command::shown;

pub(super) const SUPER_USERS: &str = "super.users";

/// Whether the key is, or names, a node's own private key or certificate.
pub(super) fn is_identity(key: &ListedConfig) -> bool {
    let names = [
        "ssl.key.location",
        "ssl.keystore.certificate.chain",
        "ssl.keystore.key",
        "ssl.keystore.location",
    ];
    names.contains(&key.unprefixed_name()) && key.value.as_deref() != Some("")
}

/// The paths of the keystore and the truststore, with their file names, if they are those of `kcli security init`.
fn generated_files(reference: &ListedBroker) -> Vec<(&'static str, &str)> {
    let path = |key, name| {
        let path = reference.config.value(key)?;
        (path.rsplit('/').next() == Some(name)).then_some((name, path))
    };
    let keystore = path("ssl.keystore.location", NODE_FILE);
    let both = keystore.zip(path("ssl.truststore.location", CA_FILE));
    both.map(|(node, ca)| vec![node, ca]).unwrap_or_default()
}

pub(super) fn issue_certificate(reference: &ListedBroker, node: NewNode<'_>) -> Option<SetupStep> {
    if generated_files(reference).is_empty() {
        return None;
    }
    let (id, host) = (node.id, node.host);
    let target = if host.contains(':') {
        format!("[{host}]:")
    } else {
        format!("{host}:")
    };
    let copy = format!("scp cluster/{}/*.pem {}", node_name(id), shown(&[target]));
    let place = "Where you ran `kcli security init`";
    let issue = format!("kcli security certify {id} {}", shown(&[host.to_owned()]));
    Some(if node.is_replacement {
        let text = format!("{place}, send the node's certificate (`{issue}` issues a new one):");
        SetupStep::new(text, copy)
    } else {
        let text = format!("{place}, issue and send the node's certificate:");
        SetupStep::new(text, format!("{issue}\n{copy}"))
    })
}

/// The commands that move the files of [`issue_certificate`] into place, each after a line break.
pub(super) fn install_certificate(reference: &ListedBroker) -> String {
    let commands = generated_files(reference).into_iter().map(|(name, path)| {
        let path = shown(&[path.to_owned()]);
        format!("\nsudo install -D -m 600 -o raudal {name} {path} && rm {name}")
    });
    commands.collect()
}

/// The steps for the certificates and files that `kcli security init` does not provide.
pub(super) fn copy_files(reference: &ListedBroker) -> Vec<SetupStep> {
    let generated = generated_files(reference);
    let (mut own, mut shared) = (BTreeSet::new(), BTreeSet::new());
    for key in &reference.config.keys {
        let value = key.value.as_deref().unwrap_or_default();
        let is_path = [".location", ".credentials.path"]
            .iter()
            .any(|end| key.name.ends_with(end));
        if generated.iter().any(|(_, path)| *path == value) {
            continue;
        }
        if is_identity(key) {
            own.insert(key.value.as_deref().unwrap_or(&key.name));
        } else if value.contains("${")
            || (is_path && !value.is_empty())
            || (value.starts_with("file:") && key.name.ends_with(".endpoint.url"))
        {
            shared.insert(value);
        }
    }
    let step = |text: String, items: BTreeSet<&str>| {
        let list = Vec::from_iter(items).join(", ");
        (!list.is_empty()).then(|| SetupStep::new(format!("{text}: {list}"), ""))
    };
    let issue = "Issue a certificate for the node's host names, and install it with its key, \
                 readable only by the user raudal";
    let copy = format!(
        "Give the user raudal on that machine these files and variables, as on node {}",
        reference.id
    );
    let steps = [step(issue.to_owned(), own), step(copy, shared)];
    steps.into_iter().flatten().collect()
}

fn lists(config: &BrokerConfigListing, principal: &str) -> bool {
    let mut listed = config.value(SUPER_USERS).unwrap_or_default().split(';');
    listed.any(|name| name.trim() == principal)
}

/// The node's principal, if the nodes have the principals of `kcli security init`.
fn principal(reference: &ListedBroker, node: NewNode<'_>) -> Option<String> {
    let of = |id| format!("User:{}", node_name(id));
    lists(&reference.config, &of(reference.id)).then(|| of(node.id))
}

/// The reference broker's `super.users`, with the node's principal.
pub(super) fn super_users(reference: &ListedBroker, node: NewNode<'_>) -> String {
    let value = reference.config.value(SUPER_USERS).unwrap_or_default();
    match principal(reference, node).filter(|principal| !lists(&reference.config, principal)) {
        Some(principal) => format!("{};{principal}", value.trim_end()),
        None => value.to_owned(),
    }
}

/// The command that appends a `super.users` line, which overrides the earlier ones. It deletes those without a backslash,
/// so that the server does not warn of a repeated key. An empty line ends a continuation at the end of the file.
fn set_super_users(value: &str) -> String {
    let line = properties::line(SUPER_USERS, value).replace('\\', r"\\");
    let mut append = String::new();
    for c in line.chars() {
        append.extend(r#"\"$`"#.contains(c).then_some('\\'));
        append.push(c);
    }
    format!(
        r#"sudo sed -i -e "\$a {append}" -e "/^\s*super[.]users\s*[=:][^\\]*\$/d" -e "\$G" {FILE}"#
    )
}

/// The step that makes the running nodes accept the new one. `running` are the brokers that are up.
pub(super) fn authorize(
    reference: &ListedBroker,
    node: NewNode<'_>,
    running: &[ListedBroker],
) -> Option<SetupStep> {
    let authorizer = reference.config.value("authorizer.class.name");
    authorizer.filter(|class| !class.is_empty())?;
    let everywhere = "super.users on every node, including dedicated controllers";
    let Some(principal) = principal(reference, node) else {
        let text = format!(
            "If the node authenticates with a new principal, add it to {everywhere}, and restart \
             the running nodes with `kcli cluster roll`."
        );
        return (!node.is_replacement).then(|| SetupStep::new(text, ""));
    };
    if running.iter().all(|it| lists(&it.config, &principal)) {
        return None;
    }
    let text = format!("Add {principal} to {everywhere}, and restart them one at a time");
    if let Some(origin) = &reference.config.get(SUPER_USERS)?.origin {
        return Some(SetupStep::new(
            format!("{text}. It is set by {origin}."),
            "",
        ));
    }
    let command = shown(&[set_super_users(&super_users(reference, node))]);
    Some(SetupStep::new(
        format!(
            "{text}. This gives every node the list of node {}. In another terminal, with the \
             connection options of this command:",
            reference.id
        ),
        format!("kcli cluster roll --method ssh --upgrade {command}"),
    ))
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{BROKER, reference};
    use super::*;

    #[test]
    #[cfg(target_os = "linux")]
    fn super_users_is_set_whatever_the_form_of_its_line() {
        let value = r#"User:CN=o'b\, "ñ" `x`;${env:A};User:node-4"#;
        let command = set_super_users(value).replace("sudo sed -i", "sed");
        let script = format!("printf %s \"$0\" | {}", command.replace(FILE, ""));
        for (file, lines) in [
            ("a=1\nsuper.users=User:a", 1),
            ("  super.users : User:a\r\na=1\r\n", 1),
            ("super.users=User:a;\\\n  User:b\na=1", 2),
            ("a=1\\", 1),
        ] {
            let mut shell = std::process::Command::new("sh");
            let output = shell.args(["-c", &script, file]).output().unwrap();
            let text = String::from_utf8(output.stdout).unwrap();
            let parsed = config::Properties::parse(&text).unwrap();
            let keys: Vec<_> = parsed.iter().collect();
            assert_eq!(keys, [("a", "1"), (SUPER_USERS, value)], "{text}");
            assert_eq!(text.matches(SUPER_USERS).count(), lines, "{text}");
        }
    }

    #[test]
    fn the_certificate_and_the_files_of_a_cluster_with_its_own_ca_are_named() {
        let reference = reference(
            "listener.name.out.ssl.keystore.location=/own.jks\nssl.truststore.location=/ca.jks\n\
             raudal.ssl.crl.location=/crl.pem\nssl.key.location=\nsuper.users=User:ANONYMOUS\n\
             authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
        );
        assert!(issue_certificate(&reference, BROKER).is_none());
        let steps = copy_files(&reference);
        assert!(steps[0].text.ends_with("raudal: /own.jks"));
        assert!(steps[1].text.ends_with("node 1: /ca.jks, /crl.pem"));
        let step = authorize(&reference, BROKER, &[]).unwrap();
        assert!(step.text.contains("super.users on every node"));
    }
}
