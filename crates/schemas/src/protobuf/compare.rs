//! Whether a reader's .proto file reads the messages of a writer's, by Protobuf's rules for updating a message type.
//! Fields count by their numbers, and messages by their names.

use std::collections::{BTreeSet, HashMap};

use prost_reflect::{Cardinality, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};

use super::print::type_name;
use crate::Result;
use crate::findings::CompatibilityFindings;

pub(crate) fn compare(
    reader: &FileDescriptor,
    writer: &FileDescriptor,
    findings: &mut CompatibilityFindings<'_>,
) -> Result<()> {
    let (new, old) = (reader.package_name(), writer.package_name());
    if new != old {
        let description = format_args!("the reader's package is '{new}', the writer's '{old}'");
        findings.add("PACKAGE_CHANGED", description);
    }
    let mut comparison = Comparison {
        findings,
        numbers: HashMap::new(),
    };
    comparison.all(reader.messages(), writer.messages())
}

struct Comparison<'a, 'b> {
    findings: &'a mut CompatibilityFindings<'b>,
    /// A number for each full name of a message.
    numbers: HashMap<String, usize>,
}

/// Types that are read as each other.
#[derive(PartialEq, Eq)]
enum Family {
    Varint,
    Zigzag,
    Fixed32,
    Fixed64,
    Float,
    Double,
    Bytes,
    Message,
    Group,
    Map,
}

impl Comparison<'_, '_> {
    fn all(
        &mut self,
        read: impl Iterator<Item = MessageDescriptor>,
        written: impl Iterator<Item = MessageDescriptor>,
    ) -> Result<()> {
        let read: HashMap<_, _> = read.map(|it| (it.name().to_owned(), it)).collect();
        for written in written.filter(|it| !it.is_map_entry()) {
            self.findings.enter(written.name());
            match read.get(written.name()) {
                Some(read) => {
                    self.messages(read, &written)?;
                    self.all(read.child_messages(), written.child_messages())?;
                }
                None => self
                    .findings
                    .add("MESSAGE_REMOVED", "the reader lacks this message"),
            }
            self.findings.leave();
        }
        Ok(())
    }

    fn messages(&mut self, read: &MessageDescriptor, written: &MessageDescriptor) -> Result<()> {
        let pair = (self.number(read), self.number(written));
        if !self.findings.begin(pair)? {
            return Ok(());
        }
        let numbers = read.fields().chain(written.fields()).map(|it| it.number());
        for number in numbers.collect::<BTreeSet<_>>() {
            self.findings.budget.spend(4)?;
            match (read.get_field(number), written.get_field(number)) {
                (Some(read), Some(written)) => {
                    self.findings.enter(written.name());
                    self.fields(&read, &written)?;
                    self.findings.leave();
                }
                (Some(added), None) if added.cardinality() == Cardinality::Required => {
                    let description = "the reader requires this field, and the writer lacks it";
                    self.findings
                        .add_at(added.name(), "REQUIRED_FIELD_ADDED", description);
                }
                (None, Some(removed)) if removed.cardinality() == Cardinality::Required => {
                    let description = "the writer requires this field, and the reader lacks it";
                    self.findings
                        .add_at(removed.name(), "REQUIRED_FIELD_REMOVED", description);
                }
                _ => {}
            }
        }
        self.oneofs(read, written);
        self.findings.end();
        Ok(())
    }

    fn oneofs(&mut self, read: &MessageDescriptor, written: &MessageDescriptor) {
        for oneof in read.oneofs() {
            // Fields that the writer may set together would replace each other.
            let before = oneof
                .fields()
                .filter_map(|it| written.get_field(it.number()));
            let owner = |it: FieldDescriptor| {
                (it.containing_oneof())
                    .map_or_else(|| it.name().to_owned(), |it| it.name().to_owned())
            };
            if before.map(owner).collect::<BTreeSet<_>>().len() > 1 {
                let description = "the writer may set several of the fields of this oneof at once";
                self.findings
                    .add_at(oneof.name(), "MULTIPLE_FIELDS_MOVED_TO_ONEOF", description);
            }
        }
        for oneof in written.oneofs() {
            let (kept, lost): (Vec<_>, Vec<_>) = oneof
                .fields()
                .partition(|it| read.get_field(it.number()).is_some());
            if let Some(lost) = lost.first().filter(|_| !kept.is_empty()) {
                let description =
                    "the reader lacks this field of a oneof, and would treat the oneof as unset";
                self.findings
                    .add_at(lost.name(), "ONEOF_FIELD_REMOVED", description);
            }
        }
    }

    fn fields(&mut self, read: &FieldDescriptor, written: &FieldDescriptor) -> Result<()> {
        let (new, old) = (read.kind(), written.kind());
        let kind = match (&new, &old) {
            (Kind::Message(_), Kind::Message(_)) if read.is_group() != written.is_group() => {
                let description = "a delimited message (a group) and a length-prefixed one cannot be read as each other";
                self.findings.add("FIELD_KIND_CHANGED", description);
                return Ok(());
            }
            _ if family(read) != family(written) => match (new.as_message(), old.as_message()) {
                (None, None) => "FIELD_SCALAR_KIND_CHANGED",
                _ => "FIELD_KIND_CHANGED",
            },
            (Kind::Message(new), Kind::Message(old)) => {
                if read.is_map() || local_name(new) == local_name(old) {
                    return self.messages(new, old);
                }
                "FIELD_NAMED_TYPE_CHANGED"
            }
            // Repeated numbers are packed into bytes, which a single number does not read.
            _ if family(read) != Family::Bytes && read.cardinality() != written.cardinality() => {
                let (new, old) = (read.cardinality(), written.cardinality());
                let description = format!("{old:?} cannot be read as {new:?}").to_lowercase();
                self.findings
                    .add("FIELD_NUMERIC_LABEL_CHANGED", description);
                return Ok(());
            }
            _ => return Ok(()),
        };
        let (new, old) = (type_name(&new), type_name(&old));
        self.findings
            .add(kind, format_args!("{old} cannot be read as {new}"));
        Ok(())
    }

    fn number(&mut self, message: &MessageDescriptor) -> usize {
        let next = self.numbers.len();
        *self
            .numbers
            .entry(message.full_name().to_owned())
            .or_insert(next)
    }
}

/// The name without the package.
fn local_name(message: &MessageDescriptor) -> &str {
    message.full_name()[message.package_name().len()..].trim_start_matches('.')
}

fn family(field: &FieldDescriptor) -> Family {
    match field.kind() {
        Kind::Int32 | Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => {
            Family::Varint
        }
        Kind::Sint32 | Kind::Sint64 => Family::Zigzag,
        Kind::Fixed32 | Kind::Sfixed32 => Family::Fixed32,
        Kind::Fixed64 | Kind::Sfixed64 => Family::Fixed64,
        Kind::Float => Family::Float,
        Kind::Double => Family::Double,
        Kind::String | Kind::Bytes => Family::Bytes,
        Kind::Message(_) if field.is_map() => Family::Map,
        Kind::Message(_) if field.is_group() => Family::Group,
        Kind::Message(_) => Family::Message,
    }
}
