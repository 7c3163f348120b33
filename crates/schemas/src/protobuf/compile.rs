//! Compiles a .proto file with its imports, from memory.

use std::collections::{HashMap, HashSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost::Message as _;
use prost_reflect::prost::encoding::{int32, string};
use prost_reflect::prost_types::FileDescriptorProto;
use prost_reflect::{
    DescriptorError, DescriptorPool, DynamicMessage, FileDescriptor, ReflectMessage as _, Value,
};
use protox::file::File;

use super::editions::{self, ProtobufEdition};
use super::imports::{self, CONFLUENT_META, DESCRIPTOR};
use super::limits;
use super::options::{OptionLinking, OptionsByElement, linking_of, restore};
use super::source::{ProtobufSource, rewrite};
use crate::budget::shown;
use crate::{Error, Result, SchemaDependency};

/// The name under which the schema itself is compiled.
const OWN_NAME: &str = "schema";
/// In all files together. The compiler follows every way through them.
const PUBLIC_IMPORTS_MAX: usize = 24;
/// In all files together. Each becomes an empty file.
const MISSING_IMPORTS_MAX: usize = 200;
/// A larger file gets errors without their lines: for each error the compiler searches all places of the file.
const LOCATED_BYTES_MAX: usize = 16 << 10;

// Field numbers of `FileDescriptorProto`.
const NAME_FIELD: u32 = 1;
const SYNTAX_FIELD: u32 = 12;
const EDITION_FIELD: u32 = 14;

/// A file as its author declared it. One with an edition has the syntax proto2 here.
#[derive(Debug)]
pub(super) struct DeclaredFile {
    pub(super) file: FileDescriptor,
    pub(super) options: OptionsByElement,
    pub(super) option_imports: HashSet<String>,
    /// The files that have an edition, among this one and all that it imports.
    editions: HashMap<String, ProtobufEdition>,
    /// The imports that have no reference and are not built in.
    missing: Vec<String>,
}

impl DeclaredFile {
    pub(super) fn compile(text: &str, dependencies: &[SchemaDependency]) -> Result<Self> {
        let texts = dependencies.iter();
        let mut compiler = FileCompiler {
            texts: texts
                .map(|other| (other.name.as_str(), &*other.text))
                .collect(),
            ..FileCompiler::default()
        };
        let (options, option_imports) = compiler.add(OWN_NAME, text)?;
        Ok(Self {
            file: own_file(&compiler.pool)?,
            options,
            option_imports,
            editions: compiler.editions,
            missing: compiler.missing,
        })
    }

    pub(super) fn edition(&self) -> Option<ProtobufEdition> {
        self.editions.get(OWN_NAME).copied()
    }

    /// The form with which records are read, written and compared.
    pub(super) fn lowered(&self) -> Result<FileDescriptor> {
        if self.editions.is_empty() {
            return Ok(self.file.clone());
        }
        own_file(&editions::lower(self.file.parent_pool(), &self.editions)?)
    }

    /// The encoded descriptor. It lacks missing imports, because clients could not load it with them.
    pub(super) fn encode(&self) -> Vec<u8> {
        let (mut encoded, proto) = (self.file.encode_to_vec(), self.file.file_descriptor_proto());
        if !self.missing.is_empty()
            && let Ok(mut tree) = DynamicMessage::decode(proto.descriptor(), &encoded[..])
        {
            let (mut names, mut public) = (Vec::new(), Vec::new());
            let imports = (0..).zip(&proto.dependency);
            let kept = imports.filter(|(_, name)| !self.missing.contains(name));
            for (new_index, (old_index, name)) in (0..).zip(kept) {
                names.push(Value::String(name.clone()));
                public.extend(
                    proto
                        .public_dependency
                        .contains(&old_index)
                        .then_some(Value::I32(new_index)),
                );
            }
            tree.set_field_by_name("dependency", Value::List(names));
            tree.set_field_by_name("public_dependency", Value::List(public));
            encoded = tree.encode_to_vec();
        }
        if let Some(edition) = self.edition() {
            string::encode(SYNTAX_FIELD, &"editions".to_owned(), &mut encoded);
            int32::encode(EDITION_FIELD, &edition.number, &mut encoded);
        }
        encoded
    }
}

fn own_file(pool: &DescriptorPool) -> Result<FileDescriptor> {
    let file = pool.get_file_by_name(OWN_NAME);
    file.ok_or_else(|| Error::invalid("it has no file"))
}

#[derive(Default)]
struct FileCompiler<'d> {
    texts: HashMap<&'d str, &'d str>,
    pool: DescriptorPool,
    /// The files whose imports are being compiled, outermost first.
    importers: Vec<String>,
    editions: HashMap<String, ProtobufEdition>,
    missing: Vec<String>,
    public_count: usize,
}

impl FileCompiler<'_> {
    /// Compiles a text or a descriptor in Base64. Returns its options and its `import option` files.
    fn add(&mut self, name: &str, text: &str) -> Result<(OptionsByElement, HashSet<String>)> {
        if let Ok(descriptor) = STANDARD.decode(text) {
            self.add_descriptor(name, descriptor)?;
            return Ok(Default::default());
        }
        limits::check_text(text)?;
        let source = rewrite(text)?;
        // Only the debug form of the error has the line and the column.
        let parsed = File::from_source(name, &source.text);
        let mut file =
            FileDescriptorProto::from(parsed.map_err(|error| located(format!("{error:?}")))?);
        if text.len() > LOCATED_BYTES_MAX {
            file.source_code_info = None;
        }
        limits::check_descriptor(&file, false)?;
        self.add_imports(&file, source.edition)?;
        let options = self.link(file, &source)?;
        Ok((options, source.option_imports))
    }

    fn add_descriptor(&mut self, name: &str, mut encoded: Vec<u8>) -> Result<()> {
        let malformed = |error| {
            Error::invalid(format_args!(
                "it is not a file descriptor in Base64: {error}"
            ))
        };
        // Of a field that is encoded twice the last value counts. The client's name is that of its own file.
        string::encode(NAME_FIELD, &name.to_owned(), &mut encoded);
        let mut file = FileDescriptorProto::decode(&encoded[..]).map_err(malformed)?;
        let mut edition = None;
        if file.syntax() == "editions" {
            let tree =
                DynamicMessage::decode(file.descriptor(), &encoded[..]).map_err(malformed)?;
            let number = tree.get_field_by_number(EDITION_FIELD);
            edition = Some(ProtobufEdition::numbered(
                number.and_then(|value| value.as_enum_number()).unwrap_or(0),
            )?);
            string::encode(
                SYNTAX_FIELD,
                file.syntax.insert("proto2".to_owned()),
                &mut encoded,
            );
        }
        limits::check_descriptor(&file, true)?;
        self.add_imports(&file, edition)?;
        let added = self.pool.decode_file_descriptor_proto(&encoded[..]);
        added.map_err(|error| self.explained(&error))
    }

    fn add_imports(
        &mut self,
        file: &FileDescriptorProto,
        edition: Option<ProtobufEdition>,
    ) -> Result<()> {
        self.public_count += file.public_dependency.len();
        if self.public_count > PUBLIC_IMPORTS_MAX {
            return Err(Error::invalid(format_args!(
                "it has more than {PUBLIC_IMPORTS_MAX} public imports"
            )));
        }
        self.importers.push(file.name().to_owned());
        if let Some(edition) = edition {
            self.editions.insert(file.name().to_owned(), edition);
            self.import(DESCRIPTOR)?;
        }
        let mut seen = HashSet::new();
        for name in &file.dependency {
            if !seen.insert(name) {
                return Err(Error::invalid("the file is imported twice").within(name));
            }
            self.import(name)?;
        }
        self.importers.pop();
        Ok(())
    }

    fn import(&mut self, name: &str) -> Result<()> {
        if self.importers.iter().any(|importer| importer == name) {
            return Err(Error::invalid("the imports form a cycle").within(name));
        }
        if self.pool.get_file_by_name(name).is_some() {
            return Ok(());
        }
        if let Some(text) = self.texts.get(name).copied() {
            return self.add(name, text).map(drop);
        }
        let file = imports::built_in(name).unwrap_or_else(|| {
            // Files are often imported only for options, and Confluent's registry does not require those.
            self.missing.push(name.to_owned());
            FileDescriptorProto {
                name: Some(name.to_owned()),
                ..FileDescriptorProto::default()
            }
        });
        if self.missing.len() > MISSING_IMPORTS_MAX {
            return Err(Error::invalid(format_args!(
                "more than {MISSING_IMPORTS_MAX} of its imports have no reference"
            )));
        }
        self.add_imports(&file, None)?;
        let added = self.pool.add_file_descriptor_proto(file);
        added.map_err(|error| self.explained(&error))
    }

    /// Adds a parsed file to the pool, with as many of its options compiled as possible.
    fn link(
        &mut self,
        mut file: FileDescriptorProto,
        source: &ProtobufSource,
    ) -> Result<OptionsByElement> {
        // The custom options of other files are neither printed nor serialized.
        let is_own = file.name() == OWN_NAME;
        let is_needed = |linking| {
            is_own
                && source
                    .options
                    .iter()
                    .any(|option| linking_of(option) == linking)
        };
        // Kafka Connect's converter uses Confluent's options without importing their file.
        let meta = self.pool.get_extension_by_name("confluent.field_meta");
        if is_needed(OptionLinking::Confluent)
            && file.package() != "confluent"
            && !file.dependency.iter().any(|name| name == CONFLUENT_META)
            && meta.is_none_or(|meta| meta.parent_file().name() == CONFLUENT_META)
        {
            self.import(CONFLUENT_META)?;
            file.dependency.push(CONFLUENT_META.to_owned());
        }
        for linking in [OptionLinking::All, OptionLinking::Confluent] {
            if is_needed(linking) {
                // A pool does not fully undo a failed addition, so the attempt is made on a copy.
                let (mut pool, mut file) = (self.pool.clone(), file.clone());
                let options = restore(&mut file, &source.options, linking);
                if pool.add_file_descriptor_proto(file).is_ok() {
                    self.pool = pool;
                    return Ok(options);
                }
            }
        }
        let options = restore(&mut file, &source.options, OptionLinking::Standard);
        let added = self.pool.add_file_descriptor_proto(file);
        added
            .map(|()| options)
            .map_err(|error| self.explained(&error))
    }

    fn explained(&self, error: &DescriptorError) -> Error {
        let reason = located(format!("{error:?}"));
        match self.missing.first() {
            Some(name) if error.to_string().contains("is not defined") => Error::invalid(
                format_args!("{reason}; the import {} has no reference", shown(name)),
            ),
            _ => reason,
        }
    }
}

/// The compiler's messages quote the user's text, which may be long.
fn located(mut message: String) -> Error {
    message.truncate(message.floor_char_boundary(1000));
    Error::Invalid(message)
}
