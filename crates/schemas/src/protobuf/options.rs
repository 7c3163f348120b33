//! Options as their author wrote them. Confluent's registry does not look up the declarations of options, so an option
//! that cannot be compiled is kept as text.

use std::collections::HashMap;

use prost_reflect::prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
    UninterpretedOption,
};
use prost_reflect::{DescriptorPool, MessageDescriptor};
use protox::file::File;

use super::source::PLACEHOLDER;

/// These features of edition 2024 affect no record, and the library's `descriptor.proto` lacks them.
const SOURCE_FEATURES: [&str; 2] = [
    "features.default_symbol_visibility",
    "features.enforce_naming_style",
];

/// Which custom options are compiled. The compiler rejects a whole file for one option, so the levels are tried in turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OptionLinking {
    /// Only the options of `descriptor.proto`.
    Standard,
    /// Also those of `confluent/meta.proto`, which clients need in the serialized form.
    Confluent,
    All,
}

/// The options of one element of a file.
#[derive(Debug, Default)]
pub(super) struct WrittenOptions {
    /// `default = NUMBER`.
    pub(super) default: Option<String>,
    /// `export` or `local`.
    pub(super) visibility: Option<String>,
    pub(super) compiled: Vec<String>,
    pub(super) undeclared: Vec<String>,
}

/// By the full name of the element. The file has the empty name, and an enum value is named within its enum.
pub(super) type OptionsByElement = HashMap<String, WrittenOptions>;

/// The lowest level at which an option is compiled.
pub(super) fn linking_of(written: &str) -> OptionLinking {
    let name = written.split_once('=').map_or("", |(name, _)| name);
    let extension = name.trim_start_matches(['(', '.']).split(')').next();
    let is_meta = |name: &str| name.starts_with("confluent.") && name.ends_with("_meta");
    match extension {
        _ if !name.contains('(') => OptionLinking::Standard,
        Some(extension) if is_meta(extension) => OptionLinking::Confluent,
        _ => OptionLinking::All,
    }
}

/// Replaces the placeholders in a parsed file with the options that are to be compiled.
pub(super) fn restore(
    file: &mut FileDescriptorProto,
    written: &[String],
    linking: OptionLinking,
) -> OptionsByElement {
    let mut restorer = OptionRestorer {
        written,
        linking,
        found: HashMap::new(),
    };
    let package = file.package().to_owned();
    let own = file
        .options
        .as_mut()
        .map(|options| &mut options.uninterpreted_option);
    restorer.element("", "File", own);
    restorer.types(&package, &mut file.message_type, &mut file.enum_type);
    restorer.fields(&package, &mut file.extension);
    for service in &mut file.service {
        let name = joined(&package, service.name());
        let own = service
            .options
            .as_mut()
            .map(|options| &mut options.uninterpreted_option);
        restorer.element(&name, "Service", own);
        for method in &mut service.method {
            let name = joined(&name, method.name());
            let own = method
                .options
                .as_mut()
                .map(|options| &mut options.uninterpreted_option);
            restorer.element(&name, "Method", own);
        }
    }
    restorer.found
}

/// The name under which the options of the extension range that begins with `first` are kept.
pub(super) fn range_name(message: &str, first: i64) -> String {
    joined(message, &first.to_string())
}

pub(super) fn joined(scope: &str, name: &str) -> String {
    if scope.is_empty() {
        return name.to_owned();
    }
    format!("{scope}.{name}")
}

struct OptionRestorer<'w> {
    written: &'w [String],
    linking: OptionLinking,
    found: OptionsByElement,
}

impl OptionRestorer<'_> {
    fn types(
        &mut self,
        scope: &str,
        messages: &mut [DescriptorProto],
        enums: &mut [EnumDescriptorProto],
    ) {
        for message in messages {
            let name = joined(scope, message.name());
            let own = message
                .options
                .as_mut()
                .map(|options| &mut options.uninterpreted_option);
            self.element(&name, "Message", own);
            self.fields(&name, &mut message.field);
            self.fields(&name, &mut message.extension);
            for oneof in &mut message.oneof_decl {
                let name = joined(&name, oneof.name());
                let own = oneof
                    .options
                    .as_mut()
                    .map(|options| &mut options.uninterpreted_option);
                self.element(&name, "Oneof", own);
            }
            for range in &mut message.extension_range {
                let name = range_name(&name, range.start().into());
                let own = range
                    .options
                    .as_mut()
                    .map(|options| &mut options.uninterpreted_option);
                self.element(&name, "ExtensionRange", own);
            }
            self.types(&name, &mut message.nested_type, &mut message.enum_type);
        }
        for item in enums {
            let name = joined(scope, item.name());
            let own = item
                .options
                .as_mut()
                .map(|options| &mut options.uninterpreted_option);
            self.element(&name, "Enum", own);
            for value in &mut item.value {
                let name = joined(&name, value.name());
                let own = value
                    .options
                    .as_mut()
                    .map(|options| &mut options.uninterpreted_option);
                self.element(&name, "EnumValue", own);
            }
        }
    }

    fn fields(&mut self, scope: &str, fields: &mut [FieldDescriptorProto]) {
        for field in fields {
            let name = joined(scope, field.name());
            let own = field
                .options
                .as_mut()
                .map(|options| &mut options.uninterpreted_option);
            self.element(&name, "Field", own);
        }
    }

    fn element(&mut self, name: &str, kind: &str, options: Option<&mut Vec<UninterpretedOption>>) {
        let standard = options
            .is_some()
            .then(|| format!("google.protobuf.{kind}Options"));
        let standard =
            standard.and_then(|name| DescriptorPool::global().get_message_by_name(&name));
        let (Some(options), Some(standard)) = (options, standard) else {
            return;
        };
        let found = self.found.entry(name.to_owned()).or_default();
        options.retain_mut(|option| {
            let is_placeholder =
                matches!(&option.name[..], [only] if only.name_part == PLACEHOLDER);
            let index = option.positive_int_value.filter(|_| is_placeholder);
            let Some(written) =
                index.and_then(|index| self.written.get(usize::try_from(index).ok()?))
            else {
                return true;
            };
            if !written.contains('=') {
                found.visibility = Some(written.clone());
            } else if written.starts_with("default =") {
                found.default = Some(written.clone());
            } else if let Some(parsed) = compilable(written, &standard, self.linking) {
                found.compiled.push(written.clone());
                *option = parsed;
                return true;
            } else {
                found.undeclared.push(written.clone());
            }
            false
        });
    }
}

fn compilable(
    written: &str,
    standard: &MessageDescriptor,
    linking: OptionLinking,
) -> Option<UninterpretedOption> {
    let needed = linking_of(written);
    if needed > linking {
        return None;
    }
    let name = written.split([' ', '(']).next().unwrap_or_default();
    let first = name.split('.').next().unwrap_or_default();
    let is_declared = first.is_empty() || standard.get_field_by_name(first).is_some();
    if !is_declared || SOURCE_FEATURES.contains(&name) {
        return None;
    }
    let Ok(file) = File::from_source("option", &format!("option {written};")) else {
        // A standard option with a malformed value goes to the compiler without one, which then reports it.
        let valueless = File::from_source("option", &format!("option {name} = {{}};")).ok();
        return only_option(valueless.filter(|_| needed == OptionLinking::Standard)?);
    };
    let mut option = only_option(file)?;
    // Confluent finds its options by name, also in a package such as `io.confluent.examples` that hides `confluent`.
    if needed == OptionLinking::Confluent && written.starts_with("(confluent.") {
        option.name.first_mut()?.name_part.insert(0, '.');
    }
    Some(option)
}

fn only_option(file: File) -> Option<UninterpretedOption> {
    FileDescriptorProto::from(file)
        .options?
        .uninterpreted_option
        .pop()
}
