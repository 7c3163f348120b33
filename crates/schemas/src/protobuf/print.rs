//! Writes a compiled .proto file as text, without comments and with the full names of types.
//!
//! Records name their message by its place, so messages keep their order, also among those that a map or a group brings
//! with it.

use std::collections::{HashSet, VecDeque};
use std::ops::RangeInclusive;

use prost_reflect::prost_types::FieldDescriptorProto;
use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, FileDescriptor, Kind,
    MessageDescriptor, OneofDescriptor, ServiceDescriptor, Syntax, Value,
};

use super::compile::DeclaredFile;
use super::options::{OptionLinking, WrittenOptions, joined, linking_of, range_name};
use crate::lexer::{LexerToken, tokens};

/// In a descriptor, groups may form a chain of any length.
const GROUP_DEPTH_MAX: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PrintStyle {
    /// Defaults and custom options stay as they were written if compiling would change one of their numbers.
    Exact,
    /// A text and its descriptor give the same result. Raudal 0.2.0 stored this style.
    Compiled,
}

pub(super) fn print(declared: &DeclaredFile, style: PrintStyle, is_sorted: bool) -> String {
    let is_edition = declared.edition().is_some();
    let mut printer = Printer {
        declared,
        out: String::new(),
        depth: 0,
        style,
        is_sorted,
        is_edition,
        is_proto2: !is_edition && declared.file.syntax() == Syntax::Proto2,
        groups: HashSet::new(),
    };
    printer.file(&declared.file);
    printer.out
}

struct Printer<'d> {
    declared: &'d DeclaredFile,
    out: String,
    depth: usize,
    style: PrintStyle,
    is_sorted: bool,
    is_edition: bool,
    is_proto2: bool,
    /// Those that were printed. A descriptor may use a group twice, or within itself.
    groups: HashSet<String>,
}

impl Printer<'_> {
    fn file(&mut self, file: &FileDescriptor) {
        self.line(&match self.declared.edition() {
            Some(edition) => format!("edition = \"{}\";", edition.name),
            None if self.is_proto2 => "syntax = \"proto2\";".to_owned(),
            None => "syntax = \"proto3\";".to_owned(),
        });
        if !file.package_name().is_empty() {
            self.line(&format!("package {};", file.package_name()));
        }
        let public: HashSet<_> = file
            .public_dependencies()
            .map(|it| it.name().to_owned())
            .collect();
        let imports = file.dependencies().map(|import| {
            let keyword = match import.name() {
                name if public.contains(name) => "import public",
                name if self.declared.option_imports.contains(name) => "import option",
                _ => "import",
            };
            format!("{keyword} {};", quoted(import.name()))
        });
        let mut imports: Vec<_> = imports.collect();
        if self.is_sorted {
            imports.sort();
        }
        // protoc requires these after all other imports.
        imports.sort_by_key(|import| import.starts_with("import option"));
        for import in imports {
            self.line(&import);
        }
        self.options("", &file.options());
        let of_extensions = groups_of(file.extensions());
        for message in file
            .messages()
            .filter(|it| !of_extensions.contains(it.full_name()))
        {
            self.line("");
            self.message(&message);
        }
        for item in file.enums() {
            self.line("");
            self.enumeration(&item);
        }
        file.extensions().for_each(|it| self.extension(&it));
        file.services().for_each(|it| self.service(&it));
    }

    fn message(&mut self, message: &MessageDescriptor) {
        self.open_type(message.full_name(), &format!("message {}", message.name()));
        self.body(message);
        self.close();
    }

    fn body(&mut self, message: &MessageDescriptor) {
        self.options(message.full_name(), &message.options());
        self.reserved(message.reserved_ranges().map(|it| inclusive(&it)));
        self.reserved_names(message.reserved_names());
        for range in message.extension_ranges() {
            self.extension_range(message, inclusive(&range));
        }
        let declared = message.descriptor_proto().field.iter();
        let declared = declared.filter_map(|it| message.get_field_by_name(it.name()));
        let fields: Vec<_> = match self.is_sorted {
            true => message.fields().collect(),
            false => declared.collect(),
        };
        let mut brought = groups_of(message.child_extensions());
        brought.extend(fields.iter().filter_map(brought_by));
        let mut children: VecDeque<_> = message.child_messages().collect();
        let mut printed = HashSet::new();
        for field in &fields {
            let oneof = field.containing_oneof().filter(|it| !it.is_synthetic());
            if oneof
                .as_ref()
                .is_some_and(|it| !printed.insert(it.name().to_owned()))
            {
                continue;
            }
            let together = oneof
                .as_ref()
                .map_or_else(|| vec![field.clone()], |it| it.fields().collect());
            for _ in together.iter().filter_map(brought_by) {
                while let Some(child) = children
                    .pop_front()
                    .filter(|it| !brought.contains(it.full_name()))
                {
                    self.message(&child);
                }
            }
            match oneof {
                Some(oneof) => self.oneof(&oneof, together),
                None => self.field(field, false),
            }
        }
        for child in children
            .iter()
            .filter(|it| !brought.contains(it.full_name()))
        {
            self.message(child);
        }
        message.child_enums().for_each(|it| self.enumeration(&it));
        message
            .child_extensions()
            .for_each(|it| self.extension(&it));
    }

    fn oneof(&mut self, oneof: &OneofDescriptor, mut fields: Vec<FieldDescriptor>) {
        if self.is_sorted {
            fields.sort_by_key(FieldDescriptor::number);
        }
        self.open(&format!("oneof {}", oneof.name()));
        self.options(oneof.full_name(), &oneof.options());
        for field in &fields {
            self.field(field, true);
        }
        self.close();
    }

    fn field(&mut self, field: &FieldDescriptor, is_in_oneof: bool) {
        let proto = field.field_descriptor_proto();
        let mut options = self.all_options(field.full_name(), &field.options());
        if field.json_name() != camel_case(field.name()) {
            options.insert(0, format!("json_name = {}", quoted(field.json_name())));
        }
        match field.kind() {
            Kind::Message(entry) if brought_by(field).is_some() && field.is_map() => {
                let mut parts = entry.fields().map(|it| type_name(&it.kind()));
                let (key, value) = (
                    parts.next().unwrap_or_default(),
                    parts.next().unwrap_or_default(),
                );
                let (name, number, options) = (field.name(), field.number(), bracketed(&options));
                self.line(&format!("map<{key}, {value}> {name} = {number}{options};"));
            }
            kind => self.declaration(field.full_name(), proto, &kind, is_in_oneof, options),
        }
    }

    fn extension(&mut self, extension: &ExtensionDescriptor) {
        self.open(&format!(
            "extend .{}",
            extension.containing_message().full_name()
        ));
        let options = self.all_options(extension.full_name(), &extension.options());
        self.declaration(
            extension.full_name(),
            extension.field_descriptor_proto(),
            &extension.kind(),
            false,
            options,
        );
        self.close();
    }

    fn declaration(
        &mut self,
        full_name: &str,
        field: &FieldDescriptorProto,
        kind: &Kind,
        is_in_oneof: bool,
        mut options: Vec<String>,
    ) {
        let label = match field.label() {
            _ if is_in_oneof => "",
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if self.is_proto2 || field.proto3_optional() => "optional ",
            Label::Optional => "",
        };
        let default = field.default_value.as_deref().map(|value| match kind {
            Kind::String => format!("default = {}", quoted(value)),
            // A descriptor has it escaped already.
            Kind::Bytes => format!("default = \"{value}\""),
            _ => format!("default = {value}"),
        });
        let written = self
            .exact(full_name)
            .and_then(|written| written.default.clone());
        options.splice(..0, written.or(default));
        let end = format!("= {}{}", field.number(), bracketed(&options));
        match kind {
            Kind::Message(group)
                if field.r#type() == Type::Group
                    && self.depth < GROUP_DEPTH_MAX
                    && self.groups.insert(group.full_name().to_owned()) =>
            {
                self.open(&format!("{label}group {} {end}", group.name()));
                self.body(group);
                self.close();
            }
            _ => self.line(&format!(
                "{label}{} {} {end};",
                type_name(kind),
                field.name()
            )),
        }
    }

    fn enumeration(&mut self, item: &EnumDescriptor) {
        self.open_type(item.full_name(), &format!("enum {}", item.name()));
        self.options(item.full_name(), &item.options());
        let ranges = item.reserved_ranges();
        self.reserved(ranges.map(|it| i64::from(*it.start())..=i64::from(*it.end())));
        self.reserved_names(item.reserved_names());
        // In their order, since the first one is the default.
        let declared = item.enum_descriptor_proto().value.iter();
        for value in declared.filter_map(|it| item.get_value_by_name(it.name())) {
            let name = joined(item.full_name(), value.name());
            let options = bracketed(&self.all_options(&name, &value.options()));
            self.line(&format!("{} = {}{options};", value.name(), value.number()));
        }
        self.close();
    }

    fn service(&mut self, service: &ServiceDescriptor) {
        self.open(&format!("service {}", service.name()));
        self.options(service.full_name(), &service.options());
        let side = |is_stream, message: MessageDescriptor| match is_stream {
            true => format!("(stream .{})", message.full_name()),
            false => format!("(.{})", message.full_name()),
        };
        for method in service.methods() {
            let input = side(method.is_client_streaming(), method.input());
            let output = side(method.is_server_streaming(), method.output());
            self.open(&format!("rpc {}{input} returns {output}", method.name()));
            self.options(method.full_name(), &method.options());
            self.close();
        }
        self.close();
    }

    fn reserved(&mut self, ranges: impl Iterator<Item = RangeInclusive<i64>>) {
        ranges.for_each(|range| self.line(&format!("reserved {};", numbers(range))));
    }

    fn extension_range(&mut self, message: &MessageDescriptor, range: RangeInclusive<i64>) {
        // The library does not give the compiled options of a range.
        let written = self.exact(&range_name(message.full_name(), *range.start()));
        let options =
            written.map(|written| [&written.compiled[..], &written.undeclared[..]].concat());
        let options = bracketed(&options.unwrap_or_default());
        let numbers = if options.is_empty() {
            numbers(range)
        } else {
            // protox accepts no options after a single number.
            format!("{} to {}", range.start(), range.end())
        };
        self.line(&format!("extensions {numbers}{options};"));
    }

    fn reserved_names<'n>(&mut self, names: impl Iterator<Item = &'n str>) {
        for name in names {
            let name = if self.is_edition {
                name.to_owned()
            } else {
                quoted(name)
            };
            self.line(&format!("reserved {name};"));
        }
    }

    fn options(&mut self, element: &str, compiled: &DynamicMessage) {
        for option in self.all_options(element, compiled) {
            self.line(&format!("option {option};"));
        }
    }

    /// The compiled and the undeclared options of an element, each as `name = value`.
    fn all_options(&self, element: &str, compiled: &DynamicMessage) -> Vec<String> {
        let mut all = options_of(compiled, self.is_edition);
        let is_custom = |option: &String| linking_of(option) != OptionLinking::Standard;
        if let Some(written) = self
            .exact(element)
            .filter(|written| loses_number(&written.compiled, &all))
        {
            all.retain(|option| !is_custom(option));
            all.extend(
                written
                    .compiled
                    .iter()
                    .filter(|option| is_custom(option))
                    .cloned(),
            );
        }
        let first_sorted = if self.style == PrintStyle::Exact {
            0
        } else {
            all.len()
        };
        if let Some(written) = self.declared.options.get(element) {
            all.extend_from_slice(&written.undeclared);
        }
        if self.is_sorted {
            all[first_sorted..].sort_by(|left, right| sort_name(left).cmp(sort_name(right)));
        }
        all
    }

    fn exact(&self, element: &str) -> Option<&WrittenOptions> {
        let written = self.declared.options.get(element);
        written.filter(|_| self.style == PrintStyle::Exact)
    }

    fn open_type(&mut self, full_name: &str, head: &str) {
        match self
            .exact(full_name)
            .and_then(|written| written.visibility.clone())
        {
            Some(visibility) => self.open(&format!("{visibility} {head}")),
            None => self.open(head),
        }
    }

    fn open(&mut self, head: &str) {
        self.line(&format!("{head} {{"));
        self.depth += 1;
    }

    fn close(&mut self) {
        self.depth -= 1;
        self.line("}");
    }

    fn line(&mut self, text: &str) {
        self.out
            .extend(std::iter::repeat_n("  ", self.depth).chain([text, "\n"]));
    }
}

/// The message that is declared by a map or a group.
fn brought_by(field: &FieldDescriptor) -> Option<String> {
    let message = field.kind().as_message()?.clone();
    let is_child = message.parent_message().as_ref() == Some(field.parent_message());
    (is_child && (field.is_map() || field.is_group())).then(|| message.full_name().to_owned())
}

fn groups_of(extensions: impl Iterator<Item = ExtensionDescriptor>) -> HashSet<String> {
    let groups = extensions.filter(ExtensionDescriptor::is_group);
    let name = |it: ExtensionDescriptor| Some(it.kind().as_message()?.full_name().to_owned());
    groups.filter_map(name).collect()
}

/// Whether the printed options lack a number of the written ones, or spell it differently.
fn loses_number(written: &[String], printed: &[String]) -> bool {
    fn numbers_in(options: &[String]) -> impl Iterator<Item = &str> {
        let all = options.iter().flat_map(|option| tokens(option));
        all.filter(LexerToken::is_number).map(|token| token.text)
    }
    let kept: HashSet<_> = numbers_in(printed).collect();
    numbers_in(written).any(|number| !kept.contains(number))
}

/// The name of an option up to its first `)`. The values of a repeated option have the same one, and so keep their order.
fn sort_name(option: &str) -> &str {
    let name = option.trim_start_matches(['(', '.']);
    name.split([')', ' ']).next().unwrap_or_default()
}

fn numbers(range: RangeInclusive<i64>) -> String {
    match range.into_inner() {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first} to {last}"),
    }
}

/// Each as `name = value`; one that is repeated once for each value. In an edition each feature is an option of its own.
fn options_of(options: &DynamicMessage, is_edition: bool) -> Vec<String> {
    let own = options
        .fields()
        .map(|(it, value)| (it.name().to_owned(), it.kind(), value));
    let added = options
        .extensions()
        .map(|(it, value)| (format!("(.{})", it.full_name()), it.kind(), value));
    let mut all = Vec::new();
    for (name, kind, value) in own.chain(added) {
        if let Some(features) = value
            .as_message()
            .filter(|_| is_edition && name == "features")
        {
            let features = options_of(features, false).into_iter();
            all.extend(features.map(|feature| format!("features.{feature}")));
            continue;
        }
        let values = value.as_list().unwrap_or(std::slice::from_ref(value));
        all.extend(
            values
                .iter()
                .map(|it| format!("{name} = {}", literal(it, &kind))),
        );
    }
    all
}

fn literal(value: &Value, kind: &Kind) -> String {
    match (value, kind) {
        (Value::EnumNumber(number), Kind::Enum(of)) => {
            (of.get_value(*number)).map_or_else(|| number.to_string(), |it| it.name().to_owned())
        }
        (Value::Message(message), _) => format!("{{ {} }}", in_order(message)),
        (Value::String(text), _) => quoted(text),
        _ => value.to_string().replace("NaN", "nan"),
    }
}

/// Protobuf's text format, with the entries of maps sorted: their order in memory differs from run to run.
fn in_order(message: &DynamicMessage) -> String {
    let own = message
        .fields()
        .map(|(it, value)| (it.name().to_owned(), it.kind(), value));
    let added = message
        .extensions()
        .map(|(it, value)| (format!("[{}]", it.full_name()), it.kind(), value));
    let mut parts = Vec::new();
    for (name, kind, value) in own.chain(added) {
        let (Value::Map(map), Kind::Message(entry)) = (value, &kind) else {
            let values = value.as_list().unwrap_or(std::slice::from_ref(value));
            parts.extend(
                values
                    .iter()
                    .map(|it| format!("{name}: {}", literal(it, &kind))),
            );
            continue;
        };
        let mut entries: Vec<_> = map.iter().collect();
        entries.sort_by_key(|(key, _)| *key);
        let of_values = entry.map_entry_value_field().kind();
        parts.extend(entries.into_iter().map(|(key, value)| {
            let (key, value) = (
                literal(&key.clone().into(), &kind),
                literal(value, &of_values),
            );
            format!("{name}: {{ key: {key}, value: {value} }}")
        }));
    }
    parts.join(", ")
}

pub(super) fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) => format!(".{}", message.full_name()),
        Kind::Enum(item) => format!(".{}", item.full_name()),
        scalar => format!("{scalar:?}"),
    }
}

fn inclusive(range: &std::ops::Range<u32>) -> RangeInclusive<i64> {
    i64::from(range.start)..=i64::from(range.end) - 1
}

fn bracketed(options: &[String]) -> String {
    match options.is_empty() {
        true => String::new(),
        false => format!(" [{}]", options.join(", ")),
    }
}

fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|it| match it {
        '"' | '\\' => format!("\\{it}"),
        _ if it.is_ascii_control() => format!("\\{:03o}", u32::from(it)),
        _ => it.to_string(),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

/// The name that a field has in JSON unless it says another.
fn camel_case(name: &str) -> String {
    let mut parts = name.split('_');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (first, rest) = part.split_at_checked(1).unwrap_or(("", part));
        out.extend([&first.to_ascii_uppercase(), rest]);
    }
    out
}
