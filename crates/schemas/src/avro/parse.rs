//! Reads an Avro schema, and writes it again as Java's library does, since that text is what registries compare.
//!
//! As in other registries, the default of a field is not checked against its type: many schemas in use have wrong ones.

use std::collections::{HashMap, HashSet};

use serde_json::{Map, Value, json};

use super::model::{Field, Id, Named, PRIMITIVES, Schema, Symbols, Type, split_name};
use crate::budget::shown;
use crate::{Dependency, Error, Result};

type Object = Map<String, Value>;

/// A name is repeated for each type in its namespace.
const NAME_BYTES_MAX: usize = 1000;
/// In all. Each is stored with its namespace.
const ALIASES_MAX: usize = 10_000;

pub(crate) fn parse(text: &str, dependencies: &[Dependency]) -> Result<Schema> {
    let read = |is_sorted| {
        let mut parser = Parser {
            types: PRIMITIVES.map(|(_, it)| Type::Primitive(it)).into(),
            names: HashMap::new(),
            alias_count: 0,
            is_sorted,
        };
        for Dependency { name, text } in dependencies {
            parser.document(text).map_err(|it| it.within(name))?;
        }
        let (root, json) = parser.document(text)?;
        Ok((parser.types, root, json))
    };
    let ((types, root, json), (_, _, normalised)) = (read(false)?, read(true)?);
    Ok(Schema {
        types,
        root,
        json,
        normalised,
    })
}

struct Parser {
    types: Vec<Type>,
    names: HashMap<String, Id>,
    alias_count: usize,
    is_sorted: bool,
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<(Id, Value)> {
        let json = serde_json::from_str(text);
        let json = json.map_err(|error| Error::invalid(format_args!("it is no JSON: {error}")))?;
        self.any(&json, "")
    }

    /// A type, and its canonical form. `space` is the namespace around it.
    fn any(&mut self, json: &Value, space: &str) -> Result<(Id, Value)> {
        match json {
            Value::String(name) => self.by_name(name, space),
            Value::Array(branches) => self.union(branches, space),
            Value::Object(object) => self.object(object, space),
            _ => Err(Error::invalid("a type is a name, a list or an object")),
        }
    }

    fn by_name(&self, name: &str, space: &str) -> Result<(Id, Value)> {
        if let Some(id) = PRIMITIVES.iter().position(|(it, _)| *it == name) {
            return Ok((id, json!(name)));
        }
        let known = self.names.get(&full_name(name, space));
        let Some(&id) = known.or_else(|| self.names.get(name)) else {
            let name = shown(name);
            return Err(Error::invalid(format_args!("{name} is no defined type")));
        };
        Ok((id, json!(relative(self.types[id].name(), space))))
    }

    fn union(&mut self, branches: &[Value], space: &str) -> Result<(Id, Value)> {
        let (mut ids, mut forms, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
        for branch in branches {
            let (id, form) = self.any(branch, space)?;
            let name = self.types[id].name();
            if matches!(self.types[id], Type::Union(_)) {
                return Err(Error::invalid("a union has a union as a branch"));
            }
            if !seen.insert(name.to_owned()) {
                return Err(Error::invalid(format_args!("a union has {name} twice")));
            }
            ids.push(id);
            forms.push(form);
        }
        Ok((self.add(Type::Union(ids)), Value::Array(forms)))
    }

    fn object(&mut self, object: &Object, space: &str) -> Result<(Id, Value)> {
        let kind = text(object, "type")?;
        let mut form = Object::from_iter([("type".to_owned(), json!(kind))]);
        let id = match kind {
            "record" | "error" | "enum" | "fixed" => return self.named(object, form, space),
            "array" | "map" => {
                let key = if kind == "array" { "items" } else { "values" };
                let (id, inner) = self.any(member(object, key)?, space)?;
                form.insert(key.to_owned(), inner);
                self.add(match kind {
                    "array" => Type::Array(id),
                    _ => Type::Map(id),
                })
            }
            name => match self.by_name(name, space)? {
                (id, _) if id < PRIMITIVES.len() && object.len() > 1 => id,
                plain => return Ok(plain),
            },
        };
        self.keep_properties(object, &mut form, &[]);
        Ok((id, Value::Object(form)))
    }

    fn named(&mut self, object: &Object, mut form: Object, around: &str) -> Result<(Id, Value)> {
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
        let id = self.add(Type::Union(Vec::new()));
        let is_primitive = PRIMITIVES.iter().any(|(it, _)| *it == name);
        if is_primitive || self.names.insert(name.clone(), id).is_some() {
            return Err(Error::invalid(format_args!("{name} is defined twice")));
        }
        form.insert("name".to_owned(), json!(short));
        if space != around {
            form.insert("namespace".to_owned(), json!(space));
        }
        form.extend(copied(object, "doc"));
        let named = Named {
            name: name.clone(),
            aliases: aliases.clone(),
        };
        let defined = self.define(id, named, object, &mut form);
        self.types[id] = defined.map_err(|it| it.within(short))?;
        self.keep_properties(object, &mut form, &["namespace", "doc", "aliases"]);
        if !aliases.is_empty() {
            let aliases: Vec<_> = aliases.iter().map(|it| relative(it, space)).collect();
            form.insert("aliases".to_owned(), json!(aliases));
        }
        Ok((id, Value::Object(form)))
    }

    fn define(&mut self, id: Id, named: Named, object: &Object, form: &mut Object) -> Result<Type> {
        match text(object, "type")? {
            "enum" => {
                form.extend(copied(object, "symbols"));
                form.extend(copied(object, "default"));
                Ok(Type::Enum(named, symbols(object)?))
            }
            "fixed" => {
                let size = member(object, "size")?.as_u64();
                let size = size.and_then(|it| usize::try_from(it).ok());
                form.extend(copied(object, "size"));
                let size = size.ok_or_else(|| Error::invalid("size is a number of bytes"))?;
                Ok(Type::Fixed(named, size))
            }
            _ => {
                self.types[id] = Type::Record(named.clone(), Vec::new());
                let (fields, forms) = self.fields(object, split_name(&named.name).0)?;
                form.insert("fields".to_owned(), Value::Array(forms));
                Ok(Type::Record(named, fields))
            }
        }
    }

    fn fields(&mut self, record: &Object, space: &str) -> Result<(Vec<Field>, Vec<Value>)> {
        let no_list = || Error::invalid("fields is a list of objects");
        let (mut fields, mut forms, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
        for field in member(record, "fields")?.as_array().ok_or_else(no_list)? {
            let object = field.as_object().ok_or_else(no_list)?;
            let name = text(object, "name")?;
            check_name(name)?;
            if !seen.insert(name) {
                return Err(Error::invalid("the field is there twice").within(name));
            }
            let read = member(object, "type").and_then(|of| self.any(of, space));
            let (of, of_form) = read.map_err(|it| it.within(name))?;
            let mut form = Object::from_iter([("name".to_owned(), json!(name))]);
            form.insert("type".to_owned(), of_form);
            form.extend(copied(object, "doc"));
            let default = object.get("default").cloned();
            form.extend(default.clone().map(|it| ("default".to_owned(), it)));
            form.extend(copied(object, "order").filter(|(_, it)| it != "ascending"));
            let aliases = self.aliases(object)?;
            if !aliases.is_empty() {
                form.insert("aliases".to_owned(), json!(aliases));
            }
            self.keep_properties(object, &mut form, &["doc", "order", "aliases"]);
            forms.push(Value::Object(form));
            fields.push(Field {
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
        self.alias_count += aliases.len();
        if self.alias_count > ALIASES_MAX {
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

    fn add(&mut self, new: Type) -> Id {
        self.types.push(new);
        self.types.len() - 1
    }
}

fn symbols(object: &Object) -> Result<Symbols> {
    let names = texts(object, "symbols")?;
    let mut indexes = HashMap::new();
    for (index, name) in names.iter().enumerate() {
        check_name(name)?;
        if indexes.insert(name.clone(), index).is_some() {
            return Err(Error::invalid("the symbol is there twice").within(name));
        }
    }
    let default = object.get("default").and_then(Value::as_str);
    if default.is_some_and(|it| !indexes.contains_key(it)) {
        return Err(Error::invalid("the default is none of the symbols"));
    }
    Ok(Symbols {
        names,
        indexes,
        has_default: default.is_some(),
    })
}

/// Letters of any alphabet count, as in Java's library.
fn check_name(name: &str) -> Result<()> {
    let is_valid = name.starts_with(|it: char| it == '_' || it.is_alphabetic())
        && name.chars().all(|it| it == '_' || it.is_alphanumeric());
    let reason = "a name has letters, digits and _, and does not begin with a digit";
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
    let no_text = || Error::invalid(format_args!("\"{key}\" is no string"));
    member(object, key)?.as_str().ok_or_else(no_text)
}

fn texts(object: &Object, key: &str) -> Result<Vec<String>> {
    let list = serde_json::from_value(member(object, key)?.clone());
    list.map_err(|_other| Error::invalid(format_args!("\"{key}\" is no list of strings")))
}
