//! Protobuf editions, which protox and prost-reflect do not know.
//!
//! A file with an edition is compiled as proto2, where its features are ordinary options. That form is printed and
//! serialized. Records are checked and compared with a second form, in which each field has the label, type and options that
//! its features stand for.

use std::collections::HashMap;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, EnumValueDescriptorProto, FieldDescriptorProto,
    FileDescriptorProto,
};
use prost_reflect::{DescriptorPool, DynamicMessage, FileDescriptor, Kind, MessageDescriptor};

use crate::budget::shown;
use crate::{Error, Result};

/// The editions with their numbers in a descriptor. Both have the same defaults for the features that affect records.
const EDITIONS: [ProtobufEdition; 2] = [
    ProtobufEdition {
        name: "2023",
        number: 1000,
    },
    ProtobufEdition {
        name: "2024",
        number: 1001,
    },
];

#[derive(Clone, Copy, Debug)]
pub(super) struct ProtobufEdition {
    pub(super) name: &'static str,
    pub(super) number: i32,
}

impl ProtobufEdition {
    pub(super) fn named(name: &str) -> Result<Self> {
        let known = EDITIONS.into_iter().find(|edition| edition.name == name);
        known.ok_or_else(|| unsupported(shown(name)))
    }

    pub(super) fn numbered(number: i32) -> Result<Self> {
        let known = EDITIONS
            .into_iter()
            .find(|edition| edition.number == number);
        known.ok_or_else(|| unsupported(&format!("number {number}")))
    }
}

fn unsupported(edition: &str) -> Error {
    Error::invalid(format_args!(
        "edition {edition} is not supported; use 2023, 2024, proto2 or proto3"
    ))
}

/// The features that decide presence and the wire format, by the numbers of their values. 0 is the default.
#[derive(Clone, Copy, Default)]
struct WireFeatures {
    field_presence: i32,
    repeated_field_encoding: i32,
    message_encoding: i32,
}

const IMPLICIT: i32 = 2;
const LEGACY_REQUIRED: i32 = 3;
const EXPANDED: i32 = 2;
const DELIMITED: i32 = 2;

impl WireFeatures {
    /// The features of an element with these options, inside an element with the features `self`.
    fn inside(self, options: &DynamicMessage) -> Self {
        let features = options.get_field_by_name("features");
        let features = features.as_deref().and_then(|value| value.as_message());
        let own = |name, inherited| {
            let value =
                features.and_then(|features| features.get_field_by_name(name)?.as_enum_number());
            value.filter(|number| *number != 0).unwrap_or(inherited)
        };
        Self {
            field_presence: own("field_presence", self.field_presence),
            repeated_field_encoding: own("repeated_field_encoding", self.repeated_field_encoding),
            message_encoding: own("message_encoding", self.message_encoding),
        }
    }

    fn apply(self, field: &mut FieldDescriptorProto, kind: &Kind) {
        // Maps are always length-prefixed.
        let is_plain_message = kind
            .as_message()
            .is_some_and(|message| !message.is_map_entry());
        if is_plain_message && self.message_encoding == DELIMITED {
            field.set_type(Type::Group);
        }
        if field.label() == Label::Repeated {
            let packed = &mut field.options.get_or_insert_default().packed;
            packed.get_or_insert(self.repeated_field_encoding != EXPANDED);
        } else if field.oneof_index.is_none() && field.extendee.is_none() {
            field.proto3_optional = Some(self.field_presence != IMPLICIT);
            if self.field_presence == LEGACY_REQUIRED {
                field.set_label(Label::Required);
            }
        }
    }
}

/// Builds the second form of all files. `editions` has the names of those with an edition.
pub(super) fn lower(
    declared: &DescriptorPool,
    editions: &HashMap<String, ProtobufEdition>,
) -> Result<DescriptorPool> {
    let mut pool = DescriptorPool::new();
    for file in declared.files() {
        let mut proto = FileDescriptorProto {
            source_code_info: None,
            ..file.file_descriptor_proto().clone()
        };
        if editions.contains_key(file.name()) {
            lower_file(&mut proto, &file);
        }
        pool.add_file_descriptor_proto(proto)
            .map_err(Error::invalid)?;
    }
    Ok(pool)
}

fn lower_file(proto: &mut FileDescriptorProto, file: &FileDescriptor) {
    // Only proto3 has implicit presence. The library takes required fields and groups there, too.
    proto.syntax = Some("proto3".to_owned());
    proto.enum_type.iter_mut().for_each(lower_enum);
    let features = WireFeatures::default().inside(&file.options());
    for (field, declared) in proto.extension.iter_mut().zip(file.extensions()) {
        features
            .inside(&declared.options())
            .apply(field, &declared.kind());
    }
    for (inner, declared) in proto.message_type.iter_mut().zip(file.messages()) {
        lower_message(inner, &declared, features);
    }
}

fn lower_message(proto: &mut DescriptorProto, message: &MessageDescriptor, around: WireFeatures) {
    if message.is_map_entry() {
        return;
    }
    proto.enum_type.iter_mut().for_each(lower_enum);
    let features = around.inside(&message.options());
    for field in &mut proto.field {
        if let Some(declared) = message.get_field_by_name(field.name()) {
            features
                .inside(&declared.options())
                .apply(field, &declared.kind());
        }
    }
    for (field, declared) in proto.extension.iter_mut().zip(message.child_extensions()) {
        features
            .inside(&declared.options())
            .apply(field, &declared.kind());
    }
    for (inner, declared) in proto.nested_type.iter_mut().zip(message.child_messages()) {
        lower_message(inner, &declared, features);
    }
}

/// The library requires a proto3 enum to begin with 0, which a closed enum need not have. Fields of a closed enum have
/// explicit presence, so the added value is never taken as a default.
fn lower_enum(proto: &mut EnumDescriptorProto) {
    let zero = proto.value.iter().position(|value| value.number() == 0);
    let zero = zero.unwrap_or_else(|| {
        proto.reserved_range.clear();
        proto.value.push(EnumValueDescriptorProto {
            name: Some(format!("UNKNOWN_ENUM_VALUE_{}_0", proto.name())),
            number: Some(0),
            options: None,
        });
        proto.value.len() - 1
    });
    proto.value[..=zero].rotate_right(1);
}
