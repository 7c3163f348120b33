//! Keys of one listener: `listener.name.NAME.KEY`, with the listener's name in lower case.

use std::collections::BTreeSet;

use crate::properties::Properties;
use crate::value::items;

const PREFIX: &str = "listener.name.";

/// Splits `listener.name.NAME.KEY` into the listener's name and the key.
pub(crate) fn split(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix(PREFIX)?.split_once('.')
}

/// The full name of a listener's own key.
pub(crate) fn join(listener: &str, key: &str) -> String {
    format!("{PREFIX}{}.{key}", listener.to_lowercase())
}

/// The value of a key for the listener called `listener`: its own, or else the one of all listeners. The listener's name
/// counts in any case, although Kafka wants lower case: a line that keeps clients out must not be ignored.
pub(crate) fn text<'p>(properties: &'p Properties, listener: &str, key: &str) -> Option<&'p str> {
    own_text(properties, listener, key).or_else(|| properties.get(key))
}

/// The value that is set for this listener alone.
pub(crate) fn own_text<'p>(
    properties: &'p Properties,
    listener: &str,
    key: &str,
) -> Option<&'p str> {
    let name = join(listener, key);
    let is_own = |(other, _): &(&str, &str)| other.eq_ignore_ascii_case(&name);
    let exact = properties.get(&name);
    exact.or_else(|| properties.iter().find(is_own).map(|(_, value)| value))
}

/// Whether a listener of this node, or of the controllers that it calls, speaks a protocol that is meant. Works on
/// values that were not checked yet.
pub(crate) fn any_speaks(properties: &Properties, is_meant: impl Fn(&str) -> bool) -> bool {
    !speaking(properties, is_meant).is_empty()
}

/// The names of those listeners, in lower case.
pub(crate) fn speaking(
    properties: &Properties,
    is_meant: impl Fn(&str) -> bool,
) -> BTreeSet<String> {
    let all = |key| items(properties.get(key).unwrap_or_default());
    // Without `listeners`, a container listens where it is advertised.
    let key = properties
        .get("listeners")
        .map_or("advertised.listeners", |_| "listeners");
    let own = all(key).filter_map(|it| Some(it.split_once("://")?.0));
    let names = own.chain(all("controller.listener.names"));
    let meant = names.filter(|name| {
        let mut protocols = all("listener.security.protocol.map").filter_map(protocol_entry);
        let own = protocols.find(|(listener, _)| listener.eq_ignore_ascii_case(name));
        let protocol = own.map_or(*name, |(_, protocol)| protocol);
        is_meant(&protocol.to_uppercase())
    });
    meant.map(str::to_lowercase).collect()
}

/// Whether a listener with this name exists. A file that nodes with different roles share may configure a listener that
/// is only in the protocol map.
pub(crate) fn is_declared(properties: &Properties, listener: &str) -> bool {
    let protocols = properties.get("listener.security.protocol.map");
    speaking(properties, |_| true).contains(&listener.to_lowercase())
        || items(protocols.unwrap_or_default())
            .filter_map(protocol_entry)
            .any(|(mapped, _)| mapped.eq_ignore_ascii_case(listener))
}

/// Splits an entry of `listener.security.protocol.map` into the listener's name and its protocol.
pub(crate) fn protocol_entry(entry: &str) -> Option<(&str, &str)> {
    let (name, protocol) = entry.rsplit_once(':')?;
    Some((name.trim(), protocol.trim()))
}
