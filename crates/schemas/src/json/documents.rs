//! Finds what a `$ref` points at, in the schema itself or in its dependencies, and nowhere else.

use std::collections::HashMap;

use serde_json::Value;

use super::meta_schema::{CLASSIC, RECENT};
use crate::{Error, Result};

/// An address is copied for each `$id` and `$anchor` below it.
const ADDRESS_BYTES_MAX: usize = 1000;
/// Their values are data, in which `$id` means nothing.
const DATA: [&str; 4] = ["const", "default", "enum", "examples"];
/// Their keys are names, which may be those of keywords.
const BY_NAME: [&str; 6] = [
    "$defs",
    "definitions",
    "dependencies",
    "dependentSchemas",
    "patternProperties",
    "properties",
];

/// The addresses of the built-in meta-schemas.
const CLASSIC_META: &str = "urn:raudal:meta-schema:classic";
const RECENT_META: &str = "urn:raudal:meta-schema:recent";

/// A document, or a part of one that has an `$id`.
#[derive(Debug)]
pub(super) struct JsonSchemaScope {
    address: String,
    /// Up to draft 7, the keywords beside a `$ref` do not count.
    pub(super) ignores_beside_ref: bool,
}

#[derive(Debug, Default)]
pub(super) struct JsonSchemaDocuments<'v> {
    scopes: Vec<JsonSchemaScope>,
    /// The scope of each object, by its memory address.
    scope_of: HashMap<*const Value, usize>,
    /// Up to draft 7, an `$id` beside a `$ref` is ignored. For such objects this has the scope around them.
    outer_scope_of: HashMap<*const Value, usize>,
    /// The targets of references, by address or `address#anchor`.
    targets: HashMap<String, &'v Value>,
}

impl<'v> JsonSchemaDocuments<'v> {
    /// Adds a document under the name that others call it by.
    pub(super) fn add(&mut self, name: &str, document: &'v Value) -> Result<()> {
        let draft = document.get("$schema").and_then(Value::as_str);
        let address = name.trim_end_matches('#');
        self.targets.insert(address.to_owned(), document);
        self.scopes.push(JsonSchemaScope {
            address: address.to_owned(),
            ignores_beside_ref: !draft.is_some_and(is_recent),
        });
        self.index(document, self.scopes.len() - 1)?;
        // The `$id` of a document stands for the address that it was loaded from.
        self.outer_scope_of.remove(&std::ptr::from_ref(document));
        Ok(())
    }

    pub(super) fn add_meta_schemas(&mut self) -> Result<()> {
        self.add(CLASSIC_META, &CLASSIC)?;
        self.add(RECENT_META, &RECENT)
    }

    fn index(&mut self, value: &'v Value, mut scope: usize) -> Result<()> {
        let object = match value {
            Value::Object(object) => object,
            Value::Array(items) => return items.iter().try_for_each(|it| self.index(it, scope)),
            _ => return Ok(()),
        };
        let text = |key| object.get(key).and_then(Value::as_str);
        let ignores_beside_ref = self.scopes[scope].ignores_beside_ref;
        let id = text("$id").or_else(|| text("id").filter(|_| ignores_beside_ref));
        if let Some(id) = id {
            let id = join(&self.scopes[scope].address, id.trim_end_matches('#'));
            if id.len() > ADDRESS_BYTES_MAX {
                return Err(Error::invalid("the $id is too long").within(&id));
            }
            self.targets.insert(id.clone(), value);
            if ignores_beside_ref && object.contains_key("$ref") {
                self.outer_scope_of.insert(value, scope);
            }
            if !id.contains('#') {
                scope = self.scopes.len();
                self.scopes.push(JsonSchemaScope {
                    address: id,
                    ignores_beside_ref,
                });
            }
        }
        for anchor in ["$anchor", "$dynamicAnchor"].into_iter().filter_map(text) {
            let address = &self.scopes[scope].address;
            self.targets.insert(format!("{address}#{anchor}"), value);
        }
        self.scope_of.insert(value, scope);
        for (key, inner) in object {
            match inner {
                _ if DATA.contains(&key.as_str()) => {}
                Value::Object(named) if BY_NAME.contains(&key.as_str()) => {
                    named.values().try_for_each(|it| self.index(it, scope))?;
                }
                _ => self.index(inner, scope)?,
            }
        }
        Ok(())
    }

    pub(super) fn scope(&self, of: &Value) -> &JsonSchemaScope {
        let index = self.scope_of.get(&std::ptr::from_ref(of));
        &self.scopes[index.copied().unwrap_or(0)]
    }

    /// What a reference in the object `from` points at.
    pub(super) fn resolve(&self, from: &Value, reference: &str) -> Result<&'v Value> {
        let (name, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let address = join(&self.scope(from).address, name);
        let fragment = unescape(fragment);
        let within = |address: &str| match fragment.is_empty() || fragment.starts_with('/') {
            true => self.targets.get(address)?.pointer(&fragment),
            false => {
                let own = &self.scope(self.targets.get(address)?).address;
                self.targets.get(&format!("{own}#{fragment}")).copied()
            }
        };
        // A reference's name is the text of the `$ref`, whatever `$id` stands around it.
        let by_name = || within(name).filter(|_| !name.is_empty());
        // Schemas in use rely on an `$id` that should be ignored, so it still counts where nothing else is found, or
        // only the object itself.
        let outer = self.outer_scope_of.get(&std::ptr::from_ref(from));
        let found = outer.and_then(|outer| within(&join(&self.scopes[*outer].address, name)));
        let found = found.filter(|target| !std::ptr::eq(*target, from));
        let found = found.or_else(|| within(&address)).or_else(by_name);
        // Data is no schema.
        let found = found
            .filter(|it| !it.is_object() || self.scope_of.contains_key(&std::ptr::from_ref(*it)));
        let found = found.or_else(|| {
            let path = address.split_once("://json-schema.org/draft")?.1;
            let meta = if is_recent(path) {
                RECENT_META
            } else {
                CLASSIC_META
            };
            let part = within(meta).filter(|_| path.ends_with("/schema"));
            // Vocabularies, and parts that the built-in meta-schemas lack, are not checked.
            part.or(Some(&Value::Bool(true)))
        });
        let reason = "the $ref is neither in the schema nor in one of its references";
        found.ok_or_else(|| Error::invalid(reason).within(reference))
    }
}

fn is_recent(draft: &str) -> bool {
    draft.contains("2019-09") || draft.contains("2020-12")
}

/// An address relative to another, by RFC 3986.
fn join(base: &str, relative: &str) -> String {
    let first = relative.split(['/', '#']).next().unwrap_or_default();
    if first.contains(':') {
        return relative.to_owned();
    }
    if relative.is_empty() || relative.starts_with('#') {
        return format!("{base}{relative}");
    }
    let host_start = base.find("//").map_or(0, |at| at + 2);
    if let Some(host) = relative.strip_prefix("//") {
        return format!("{}{host}", &base[..host_start]);
    }
    let path_start = match host_start {
        0 => 0,
        _ => (base[host_start..].find('/')).map_or(base.len(), |at| host_start + at),
    };
    let (origin, path) = base.split_at(path_start);
    let mut parts: Vec<&str> = match relative.starts_with('/') {
        true => Vec::new(),
        false if path.is_empty() && !origin.is_empty() => vec!["", ""],
        false => path.split('/').collect(),
    };
    parts.pop();
    for part in relative.split('/') {
        match part {
            "." => {}
            ".." if parts.last().is_some_and(|it| !["", ".."].contains(it)) => drop(parts.pop()),
            _ => parts.push(part),
        }
    }
    format!("{origin}{}", parts.join("/"))
}

/// Undoes `%20` and the like.
fn unescape(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        match part.get(..2).and_then(|it| u8::from_str_radix(it, 16).ok()) {
            Some(byte) => bytes.extend([byte].iter().chain(&part.as_bytes()[2..])),
            None => bytes.extend(b"%".iter().chain(part.as_bytes())),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
