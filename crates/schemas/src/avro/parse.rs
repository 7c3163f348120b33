//! Reads an Avro schema, and writes it again as Java's library does, since that text is what registries compare.
//!
//! As in other registries, the default of a field is not checked against its type: many schemas in use have wrong ones.
//! As in Java, the text may have comments, and may use a name before its definition. The canonical text has neither.

use std::collections::{HashMap, HashSet};

use serde_json::{Map, Value, json};

use super::decimal::AvroDecimal;
use super::model::{
    AvroField, AvroName, AvroPrimitive, AvroSchema, AvroSymbols, AvroType, AvroTypeId, PRIMITIVES,
    split_name,
};
use crate::budget::shown;
use crate::json_text::{LiteralTree, without_comments};
use crate::{Error, Result, SchemaDependency};

type Object = Map<String, Value>;

/// A name is repeated for each type in its namespace.
const NAME_BYTES_MAX: usize = 1000;
/// In all. Each is stored with its namespace.
const ALIASES_MAX: usize = 10_000;
/// Of JSON's arrays and objects in the canonical text. `serde_json` could not read a deeper one again.
const NESTING_MAX: usize = 127;

pub(crate) fn parse(text: &str, dependencies: &[SchemaDependency]) -> Result<AvroSchema> {
    let read = |is_sorted| {
        let mut known = KnownTypes {
            types: PRIMITIVES.map(|(_, it)| AvroType::Primitive(it)).into(),
            decimals: HashMap::new(),
            names: HashMap::new(),
            alias_count: 0,
        };
        for SchemaDependency { name, text } in dependencies {
            document(text, &mut known, is_sorted).map_err(|error| error.within(name))?;
        }
        let (root, canonical) = document(text, &mut known, is_sorted)?;
        Ok((known, root, canonical))
    };
    let (_, _, normalised) = read(true)?;
    let (known, root, text) = read(false)?;
    Ok(AvroSchema {
        types: known.types,
        decimals: known.decimals,
        root,
        text,
        normalised,
    })
}

/// What a schema and its dependencies have defined so far.
struct KnownTypes {
    types: Vec<AvroType>,
    decimals: HashMap<AvroTypeId, AvroDecimal>,
    names: HashMap<String, AvroTypeId>,
    alias_count: usize,
}

/// Adds the types of one text, and returns its root and its canonical text.
fn document(text: &str, known: &mut KnownTypes, is_sorted: bool) -> Result<(AvroTypeId, String)> {
    let text = without_comments(text);
    let json = LiteralTree::parse(&text)?;
    let mut parser = Parser {
        known,
        json: &json,
        definitions: HashMap::new(),
        moved: HashMap::new(),
        depth: 0,
        is_sorted,
    };
    parser.find_definitions(&json.tree, "");
    let (root, form) = parser.any(&json.tree, "")?;
    if nesting(&form) > NESTING_MAX {
        return Err(Error::too_deep());
    }
    Ok((root, json.write(&form)))
}

struct Parser<'d> {
    known: &'d mut KnownTypes,
    json: &'d LiteralTree<'d>,
    /// The named types of this text by their full names, each with the namespace around it.
    definitions: HashMap<String, (&'d Object, &'d str)>,
    /// The definitions that were moved to an earlier use of their name, by their place in memory.
    moved: HashMap<*const Object, AvroTypeId>,
    /// At most the nesting of the canonical text at this point. Moved definitions may form a chain of any length.
    depth: usize,
    is_sorted: bool,
}

impl<'d> Parser<'d> {
    fn find_definitions(&mut self, json: &'d Value, around: &'d str) {
        for branch in json.as_array().into_iter().flatten() {
            self.find_definitions(branch, around);
        }
        let Some(object) = json.as_object() else {
            return;
        };
        match (text(object, "type"), text(object, "name")) {
            (Ok("array"), _) => self.find_definitions(&json["items"], around),
            (Ok("map"), _) => self.find_definitions(&json["values"], around),
            (Ok(kind @ ("record" | "error" | "enum" | "fixed")), Ok(name)) => {
                let space = json["namespace"].as_str().unwrap_or(around);
                let space = name
                    .rsplit_once('.')
                    .map_or(space, |(own, _)| own.trim_start_matches('.'));
                if space.len() > NAME_BYTES_MAX {
                    return;
                }
                self.definitions
                    .entry(full_name(name, space))
                    .or_insert((object, around));
                let fields = json["fields"]
                    .as_array()
                    .filter(|_| matches!(kind, "record" | "error"));
                for field in fields.into_iter().flatten() {
                    self.find_definitions(&field["type"], space);
                }
            }
            _ => {}
        }
    }

    /// A type, and its canonical form. `space` is the namespace around it.
    fn any(&mut self, json: &Value, space: &str) -> Result<(AvroTypeId, Value)> {
        let levels = usize::from(
            json.is_array()
                || json
                    .get("type")
                    .is_some_and(|kind| kind == "array" || kind == "map"),
        );
        self.depth += levels;
        let found = match json {
            _ if self.depth > NESTING_MAX => Err(Error::too_deep()),
            Value::String(name) => self.by_name(name, space),
            Value::Array(branches) => self.union(branches, space),
            Value::Object(object) => self.object(object, space),
            _ => Err(Error::invalid("a type must be a name, a list or an object")),
        };
        self.depth -= levels;
        found
    }

    fn by_name(&mut self, name: &str, space: &str) -> Result<(AvroTypeId, Value)> {
        if let Some(id) = PRIMITIVES.iter().position(|(it, _)| *it == name) {
            return Ok((id, json!(name)));
        }
        let (full, names) = (full_name(name, space), &self.known.names);
        if let Some(&id) = names.get(&full).or_else(|| names.get(name)) {
            return Ok(self.reference(id, space));
        }
        let later = self
            .definitions
            .get(&full)
            .or_else(|| self.definitions.get(name));
        let Some(&(object, around)) = later else {
            let name = shown(name);
            return Err(Error::invalid(format_args!("{name} is not a defined type")));
        };
        // `named` takes the next id.
        self.moved.insert(object, self.known.types.len());
        self.named(object, around, space)
    }

    fn reference(&self, id: AvroTypeId, space: &str) -> (AvroTypeId, Value) {
        (id, json!(relative(self.known.types[id].name(), space)))
    }

    fn union(&mut self, branches: &[Value], space: &str) -> Result<(AvroTypeId, Value)> {
        let (mut ids, mut forms, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
        for branch in branches {
            let (id, form) = self.any(branch, space)?;
            let name = self.known.types[id].name();
            if matches!(self.known.types[id], AvroType::Union(_)) {
                return Err(Error::invalid(
                    "a union cannot directly contain another union",
                ));
            }
            if !seen.insert(name.to_owned()) {
                return Err(Error::invalid(format_args!(
                    "a union contains {name} twice"
                )));
            }
            ids.push(id);
            forms.push(form);
        }
        Ok((self.add(AvroType::Union(ids)), Value::Array(forms)))
    }

    fn object(&mut self, object: &Object, space: &str) -> Result<(AvroTypeId, Value)> {
        let kind = text(object, "type")?;
        let mut form = Object::from_iter([("type".to_owned(), json!(kind))]);
        let id = match kind {
            "record" | "error" | "enum" | "fixed" => {
                return match self.moved.get(&std::ptr::from_ref(object)) {
                    Some(&id) => Ok(self.reference(id, space)),
                    None => self.named(object, space, space),
                };
            }
            "array" | "map" => {
                let key = if kind == "array" { "items" } else { "values" };
                let (id, inner) = self.any(member(object, key)?, space)?;
                form.insert(key.to_owned(), inner);
                self.add(match kind {
                    "array" => AvroType::Array(id),
                    _ => AvroType::Map(id),
                })
            }
            name => match self.by_name(name, space)? {
                // Each decimal needs a type of its own, for its precision and scale.
                _ if name == "bytes" && is_decimal(object) => {
                    let id = self.add(AvroType::Primitive(AvroPrimitive::Bytes));
                    self.add_decimal(id, object, None);
                    id
                }
                (id, _) if id < PRIMITIVES.len() && object.len() > 1 => id,
                plain => return Ok(plain),
            },
        };
        self.keep_properties(object, &mut form, &[]);
        Ok((id, Value::Object(form)))
    }

    /// `around` is the namespace around the definition, and `around_form` the one around its place in the canonical text.
    fn named(
        &mut self,
        object: &Object,
        around: &str,
        around_form: &str,
    ) -> Result<(AvroTypeId, Value)> {
        let mut form = Object::from_iter(copied(object, "type"));
        let own_space = object.get("namespace").and_then(Value::as_str);
        let name = full_name(text(object, "name")?, own_space.unwrap_or(around));
        let (space, short) = split_name(&name);
        check_name(short)?;
        if name.len() > NAME_BYTES_MAX {
            return Err(Error::invalid("the name is too long").within(&name));
        }
        let aliases = self.aliases(object)?.into_iter();
        let aliases: Vec<String> = aliases.map(|it| full_name(&it, space)).collect();
        // It has its place before its fields are read, since they may refer to it.
        let id = self.add(AvroType::Union(Vec::new()));
        let is_primitive = PRIMITIVES.iter().any(|(it, _)| *it == name);
        if is_primitive || self.known.names.insert(name.clone(), id).is_some() {
            return Err(Error::invalid(format_args!("{name} is defined twice")));
        }
        form.insert("name".to_owned(), json!(short));
        if space != around_form {
            form.insert("namespace".to_owned(), json!(space));
        }
        form.extend(copied(object, "doc"));
        let named = AvroName {
            name: name.clone(),
            aliases: aliases.clone(),
        };
        let defined = self.define(id, named, object, &mut form);
        self.known.types[id] = defined.map_err(|it| it.within(short))?;
        self.keep_properties(object, &mut form, &["namespace", "doc", "aliases"]);
        if !aliases.is_empty() {
            let aliases: Vec<_> = aliases.iter().map(|it| relative(it, space)).collect();
            form.insert("aliases".to_owned(), json!(aliases));
        }
        Ok((id, Value::Object(form)))
    }

    fn define(
        &mut self,
        id: AvroTypeId,
        named: AvroName,
        object: &Object,
        form: &mut Object,
    ) -> Result<AvroType> {
        match text(object, "type")? {
            "enum" => {
                form.extend(copied(object, "symbols"));
                form.extend(copied(object, "default"));
                Ok(AvroType::Enum(named, symbols(object)?))
            }
            "fixed" => {
                let size = self.json.write(member(object, "size")?).parse().ok();
                form.extend(copied(object, "size"));
                let size = size.ok_or_else(|| Error::invalid("size must be a number of bytes"))?;
                if is_decimal(object) {
                    self.add_decimal(id, object, Some(size));
                }
                Ok(AvroType::Fixed(named, size))
            }
            _ => {
                self.known.types[id] = AvroType::Record(named.clone(), Vec::new());
                // The record, the list of its fields, and a field.
                self.depth += 3;
                let (fields, forms) = self.fields(object, split_name(&named.name).0)?;
                self.depth -= 3;
                form.insert("fields".to_owned(), Value::Array(forms));
                Ok(AvroType::Record(named, fields))
            }
        }
    }

    fn fields(&mut self, record: &Object, space: &str) -> Result<(Vec<AvroField>, Vec<Value>)> {
        let no_list = || Error::invalid("fields must be a list of objects");
        let (mut fields, mut forms, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
        for field in member(record, "fields")?.as_array().ok_or_else(no_list)? {
            let object = field.as_object().ok_or_else(no_list)?;
            let name = text(object, "name")?;
            check_name(name)?;
            if !seen.insert(name) {
                return Err(Error::invalid("the field is defined twice").within(name));
            }
            let read = member(object, "type").and_then(|of| self.any(of, space));
            let (of, of_form) = read.map_err(|it| it.within(name))?;
            let mut form = Object::from_iter([("name".to_owned(), json!(name))]);
            form.insert("type".to_owned(), of_form);
            form.extend(copied(object, "doc"));
            let default = object.get("default");
            form.extend(default.map(|value| ("default".to_owned(), value.clone())));
            let default = default.map(|value| serde_json::from_str(&self.json.write(value)));
            let default = default
                .transpose()
                .map_err(|error| Error::invalid(error).within(name))?;
            form.extend(copied(object, "order").filter(|(_, it)| it != "ascending"));
            let aliases = self.aliases(object)?;
            if !aliases.is_empty() {
                form.insert("aliases".to_owned(), json!(aliases));
            }
            self.keep_properties(object, &mut form, &["doc", "order", "aliases"]);
            forms.push(Value::Object(form));
            fields.push(AvroField {
                name: name.to_owned(),
                aliases,
                of,
                default,
            });
        }
        Ok((fields, forms))
    }

    fn aliases(&mut self, object: &Object) -> Result<Vec<String>> {
        let mut aliases = match object.contains_key("aliases") {
            true => texts(object, "aliases")?,
            false => Vec::new(),
        };
        self.known.alias_count += aliases.len();
        if self.known.alias_count > ALIASES_MAX {
            return Err(Error::invalid("it has too many aliases"));
        }
        if self.is_sorted {
            aliases.sort();
        }
        Ok(aliases)
    }

    /// Copies what Avro has no meaning for, such as `logicalType`.
    fn keep_properties(&self, object: &Object, form: &mut Object, except: &[&str]) {
        let is_further = |key: &String| !form.contains_key(key) && !except.contains(&key.as_str());
        let further = object.iter().filter(|(key, _)| is_further(key));
        let further = further.map(|(key, value)| (key.clone(), value.clone()));
        let mut further: Object = further.collect();
        if self.is_sorted {
            further.sort_keys();
            further.values_mut().for_each(Value::sort_all_objects);
        }
        form.extend(further);
    }

    fn add_decimal(&mut self, id: AvroTypeId, object: &Object, size_bytes: Option<usize>) {
        let attribute = |key: &str| match object.get(key) {
            Some(value) => self.json.write(value).parse::<usize>().ok(),
            None => Some(0),
        };
        if let (Some(precision), Some(scale)) = (attribute("precision"), attribute("scale"))
            && let Some(decimal) = AvroDecimal::new(precision, scale, size_bytes)
        {
            self.known.decimals.insert(id, decimal);
        }
    }

    fn add(&mut self, new: AvroType) -> AvroTypeId {
        self.known.types.push(new);
        self.known.types.len() - 1
    }
}

fn is_decimal(object: &Object) -> bool {
    object
        .get("logicalType")
        .is_some_and(|name| name == "decimal")
}

fn nesting(json: &Value) -> usize {
    let inner = match json {
        Value::Array(items) => items.iter().map(nesting).max(),
        Value::Object(object) => object.values().map(nesting).max(),
        _ => return 0,
    };
    1 + inner.unwrap_or(0)
}

fn symbols(object: &Object) -> Result<AvroSymbols> {
    let names = texts(object, "symbols")?;
    let mut indexes = HashMap::new();
    for (index, name) in names.iter().enumerate() {
        check_name(name)?;
        if indexes.insert(name.clone(), index).is_some() {
            return Err(Error::invalid("the symbol is defined twice").within(name));
        }
    }
    let default = object.get("default").and_then(Value::as_str);
    if default.is_some_and(|it| !indexes.contains_key(it)) {
        return Err(Error::invalid("the default is not one of the symbols"));
    }
    Ok(AvroSymbols {
        names,
        indexes,
        has_default: default.is_some(),
    })
}

/// Letters of any alphabet count, as in Java's library.
fn check_name(name: &str) -> Result<()> {
    let is_valid = name.starts_with(|it: char| it == '_' || it.is_alphabetic())
        && name.chars().all(|it| it == '_' || it.is_alphanumeric());
    let reason = "a name must consist of letters, digits and _, and must not begin with a digit";
    is_valid
        .then_some(())
        .ok_or_else(|| Error::invalid(reason).within(name))
}

fn full_name(name: &str, space: &str) -> String {
    match name.contains('.') || space.is_empty() {
        true => name.trim_start_matches('.').to_owned(),
        false => format!("{space}.{name}"),
    }
}

fn relative<'n>(name: &'n str, around: &str) -> &'n str {
    match split_name(name) {
        (space, short) if space == around => short,
        _ => name,
    }
}

fn copied(object: &Object, key: &str) -> Option<(String, Value)> {
    let value = object.get(key).filter(|it| !it.is_null())?;
    Some((key.to_owned(), value.clone()))
}

fn member<'o>(object: &'o Object, key: &str) -> Result<&'o Value> {
    let missing = || Error::invalid(format_args!("\"{key}\" is missing"));
    object.get(key).ok_or_else(missing)
}

fn text<'o>(object: &'o Object, key: &str) -> Result<&'o str> {
    let no_text = || Error::invalid(format_args!("\"{key}\" is not a string"));
    member(object, key)?.as_str().ok_or_else(no_text)
}

fn texts(object: &Object, key: &str) -> Result<Vec<String>> {
    let list = serde_json::from_value(member(object, key)?.clone());
    list.map_err(|_other| Error::invalid(format_args!("\"{key}\" is not a list of strings")))
}
