//! How rules are shown.

use security::acl::{Acl, Permission};

use crate::enum_names::word;
use crate::output::{ColorTone, RowFields, fact};

/// The columns of rules, and their keys in JSON.
pub(super) fn rows() -> RowFields<'static, Acl> {
    RowFields::new(ToString::to_string)
        .text("PRINCIPAL", "principal", |acl: &Acl| {
            fact(acl.principal.as_str())
        })
        .text("PERMISSION", "permission", |acl| {
            let tone = match acl.permission {
                Permission::Allow => ColorTone::Plain,
                Permission::Deny => ColorTone::Warn,
            };
            fact(word(acl.permission.word())).toned(tone)
        })
        .text("OPERATION", "operation", |acl| {
            fact(word(acl.operation.word()))
        })
        .text("KIND", "kind", |acl| fact(word(acl.resource.word())))
        .text("NAME", "name", |acl| fact(&*acl.name))
        .text("PATTERN", "pattern", |acl| fact(word(acl.pattern.word())))
        .text("HOST", "host", |acl| fact(acl.host.as_str()))
}
