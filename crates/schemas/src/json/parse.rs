//! Turns the objects of a JSON schema into rules. It takes the keywords of all drafts.

use std::collections::{BTreeSet, HashMap};

use serde_json::{Map, Number, Value};

use super::documents::JsonSchemaDocuments;
use super::identity::identity;
use super::model::{
    ANYTHING, CountBounds, JsonRuleId, JsonSchema, JsonSchemaKeywords, JsonSchemaRule, NOTHING,
    NumberBound, types,
};
use crate::lexer::without_comments;
use crate::pattern::{Dialect, PatternCompiler};
use crate::{Error, Result, SchemaDependency};

type Object = Map<String, Value>;

/// Each takes up to 400 bytes, and 3 bytes of text.
const RULES_MAX: usize = 100_000;
/// What makes an object have [`JsonSchemaKeywords`].
const PLAIN: &str = "type enum const minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength \
                     pattern items prefixItems minItems maxItems uniqueItems contains properties patternProperties \
                     additionalProperties propertyNames minProperties maxProperties required dependencies \
                     dependentRequired dependentSchemas";

pub(crate) fn parse(text: &str, dependencies: &[SchemaDependency]) -> Result<JsonSchema> {
    let json = read(text)?;
    let others = dependencies.iter();
    let others = others.map(|it| read(&it.text).map_err(|error| error.within(&it.name)));
    let others = others.collect::<Result<Vec<_>>>()?;
    let mut parser = Parser::default();
    for (dependency, other) in dependencies.iter().zip(&others) {
        parser.documents.add(&dependency.name, other)?;
    }
    parser.documents.add("", &json)?;
    parser.documents.add_meta_schemas()?;
    parser.rules = vec![
        JsonSchemaRule::All(Vec::new()),
        JsonSchemaRule::Any(Vec::new()),
    ];
    let root = parser.id_of(&json)?;
    while let Some((id, value, object)) = parser.waiting.pop() {
        parser.rules[id] = parser.rule(value, object)?;
    }
    let (rules, patterns) = (parser.rules, parser.patterns.report);
    refuse_circles(&rules)?;
    Ok(JsonSchema {
        rules,
        root,
        text: text.into(),
        title: json.get("title").and_then(Value::as_str).map(str::to_owned),
        patterns,
    })
}

fn read(text: &str) -> Result<Value> {
    serde_json::from_str(text).map_err(|error| {
        if without_comments(text) == text {
            Error::not_json(error)
        } else {
            Error::invalid("a JSON schema cannot have comments; use \"$comment\"")
        }
    })
}

#[derive(Default)]
struct Parser<'v> {
    documents: JsonSchemaDocuments<'v>,
    rules: Vec<JsonSchemaRule>,
    /// By the place of each object in memory.
    ids: HashMap<*const Value, JsonRuleId>,
    /// Those that have an id and no rule yet. A chain of references may be longer than a stack is deep.
    waiting: Vec<(JsonRuleId, &'v Value, &'v Object)>,
    patterns: PatternCompiler,
}

impl<'v> Parser<'v> {
    fn id_of(&mut self, value: &'v Value) -> Result<JsonRuleId> {
        let object = match value {
            Value::Bool(true) => return Ok(ANYTHING),
            Value::Bool(false) => return Ok(NOTHING),
            Value::Object(object) => object,
            _ => return Err(Error::invalid("a schema must be an object, true or false")),
        };
        if let Some(id) = self.ids.get(&std::ptr::from_ref(value)) {
            return Ok(*id);
        }
        let id = self.add(JsonSchemaRule::All(Vec::new()))?;
        self.ids.insert(value, id);
        self.waiting.push((id, value, object));
        Ok(id)
    }

    fn add(&mut self, rule: JsonSchemaRule) -> Result<JsonRuleId> {
        if self.rules.len() >= RULES_MAX {
            return Err(Error::invalid(format_args!(
                "it has more than {RULES_MAX} parts"
            )));
        }
        self.rules.push(rule);
        Ok(self.rules.len() - 1)
    }

    fn rule(&mut self, value: &'v Value, object: &'v Object) -> Result<JsonSchemaRule> {
        let mut all = Vec::new();
        for key in ["$ref", "$dynamicRef", "$recursiveRef"] {
            if let Some(reference) = typed(object, key, "a string", Value::as_str)? {
                all.push(self.id_of(self.documents.resolve(value, reference)?)?);
            }
        }
        if !all.is_empty() && self.documents.scope(value).ignores_beside_ref {
            return Ok(JsonSchemaRule::All(all));
        }
        all.extend(self.list(object, "allOf")?.into_iter().flatten());
        let mut parts: Vec<JsonSchemaRule> = Vec::new();
        parts.extend(self.list(object, "anyOf")?.map(JsonSchemaRule::Any));
        parts.extend(self.list(object, "oneOf")?.map(JsonSchemaRule::One));
        parts.extend(self.one(object, "not")?.map(JsonSchemaRule::Not));
        if let Some(condition) = self.one(object, "if")? {
            let then = self.one(object, "then")?.unwrap_or(ANYTHING);
            let otherwise = self.one(object, "else")?.unwrap_or(ANYTHING);
            parts.push(JsonSchemaRule::If([condition, then, otherwise]));
        }
        let properties = self.one(object, "unevaluatedProperties")?;
        let items = self.one(object, "unevaluatedItems")?;
        let is_plain = PLAIN.split(' ').any(|key| object.contains_key(key));
        if is_plain {
            let mut keywords = Box::new(self.keywords(object)?);
            let evaluates_more = keywords.contains.is_some() || !keywords.dependencies.is_empty();
            if parts.is_empty() && all.is_empty() && !evaluates_more {
                // With no other rule beside it, what is unevaluated is what is additional.
                keywords.additional_properties = keywords.additional_properties.or(properties);
                keywords.items = keywords.items.or(items);
                return Ok(JsonSchemaRule::Plain(keywords));
            }
            all.insert(0, self.add(JsonSchemaRule::Plain(keywords))?);
        }
        for part in parts {
            all.push(self.add(part)?);
        }
        if properties.is_none() && items.is_none() {
            return Ok(JsonSchemaRule::All(all));
        }
        Ok(JsonSchemaRule::Unevaluated {
            inner: self.add(JsonSchemaRule::All(all))?,
            properties,
            items,
        })
    }

    fn keywords(&mut self, object: &'v Object) -> Result<JsonSchemaKeywords> {
        let listed = typed(object, "enum", "a list", Value::as_array)?.map(Vec::as_slice);
        let values = match (object.get("const"), listed) {
            // A value has to satisfy both keywords.
            (Some(only), Some(listed)) if !is_listed(only, listed) => Some(&[][..]),
            (only, listed) => only.map(std::slice::from_ref).or(listed),
        };
        let is_positive = |it: &&Number| it.as_f64() > Some(0.0);
        let positive = |it: &Value| it.as_number().filter(is_positive).cloned();
        let pattern = typed(object, "pattern", "a string", Value::as_str)?;
        let pattern = pattern.map(|text| self.patterns.compile(text, Dialect::Ecma));
        let mut keywords = JsonSchemaKeywords {
            types: typed(
                object,
                "type",
                "one of JSON's types, or a list of them",
                type_bits,
            )?,
            values: values.map(|all| all.iter().map(|it| (identity(it), it.clone())).collect()),
            minimum: bounds(object, "minimum", "exclusiveMinimum")?,
            maximum: bounds(object, "maximum", "exclusiveMaximum")?,
            multiple_of: typed(object, "multipleOf", "a number above 0", positive)?,
            length: counts(object, "Length", 0)?,
            pattern,
            ..JsonSchemaKeywords::default()
        };
        self.of_arrays(object, &mut keywords)?;
        self.of_objects(object, &mut keywords)?;
        Ok(keywords)
    }

    fn of_arrays(&mut self, object: &'v Object, keywords: &mut JsonSchemaKeywords) -> Result<()> {
        let (prefix, rest) = match object.get("items") {
            Some(Value::Array(_)) => ("items", "additionalItems"),
            _ => ("prefixItems", "items"),
        };
        keywords.prefix_items = self.list(object, prefix)?.unwrap_or_default();
        keywords.items = self.one(object, rest)?;
        keywords.item_count = counts(object, "Items", 0)?;
        let is_unique = typed(object, "uniqueItems", "true or false", Value::as_bool)?;
        keywords.has_unique_items = is_unique == Some(true);
        let contained = counts(object, "Contains", 1)?;
        keywords.contains = self.one(object, "contains")?.map(|id| (id, contained));
        Ok(())
    }

    fn of_objects(&mut self, object: &'v Object, keywords: &mut JsonSchemaKeywords) -> Result<()> {
        for (name, value) in entries(object, "properties")? {
            let id = self.id_of(value).map_err(|it| it.within(name))?;
            keywords.properties.insert(name.clone(), id);
            if value.get("default").is_some() {
                keywords.defaults.insert(name.clone());
            }
        }
        for (pattern, value) in entries(object, "patternProperties")? {
            let pattern = self.patterns.compile(pattern, Dialect::Ecma);
            let id = self.id_of(value)?;
            keywords.pattern_properties.push((pattern, id));
        }
        keywords.additional_properties = self.one(object, "additionalProperties")?;
        keywords.property_names = self.one(object, "propertyNames")?;
        keywords.property_count = counts(object, "Properties", 0)?;
        let required = typed(object, "required", "a list of names", names)?;
        keywords.required = required.unwrap_or_default();
        for key in ["dependencies", "dependentRequired", "dependentSchemas"] {
            for (name, value) in entries(object, key)? {
                let id = match names(value) {
                    Some(required) => {
                        self.add(JsonSchemaRule::Plain(Box::new(JsonSchemaKeywords {
                            required,
                            ..JsonSchemaKeywords::default()
                        })))?
                    }
                    None => self.id_of(value)?,
                };
                let rules = keywords.dependencies.entry(name.clone());
                rules.or_default().push(id);
            }
        }
        Ok(())
    }

    fn one(&mut self, object: &'v Object, key: &str) -> Result<Option<JsonRuleId>> {
        let id = object.get(key).map(|it| self.id_of(it));
        id.transpose().map_err(|it| it.within(key))
    }

    fn list(&mut self, object: &'v Object, key: &str) -> Result<Option<Vec<JsonRuleId>>> {
        let list = typed(object, key, "a list", Value::as_array)?;
        let ids = list.map(|list| list.iter().map(|it| self.id_of(it)).collect::<Result<_>>());
        ids.transpose().map_err(|it| it.within(key))
    }
}

/// Refuses a rule that leads back to itself without going into the value: it would never end.
fn refuse_circles(rules: &[JsonSchemaRule]) -> Result<()> {
    let next = |rule: &JsonSchemaRule| match rule {
        JsonSchemaRule::Plain(keywords) => {
            keywords.dependencies.values().flatten().copied().collect()
        }
        JsonSchemaRule::All(ids) | JsonSchemaRule::Any(ids) | JsonSchemaRule::One(ids) => {
            ids.clone()
        }
        JsonSchemaRule::If(ids) => ids.to_vec(),
        JsonSchemaRule::Not(id) | JsonSchemaRule::Unevaluated { inner: id, .. } => vec![*id],
    };
    let mut incoming = vec![0_usize; rules.len()];
    rules.iter().flat_map(next).for_each(|id| incoming[id] += 1);
    let mut free: Vec<JsonRuleId> = (0..rules.len()).filter(|id| incoming[*id] == 0).collect();
    while let Some(id) = free.pop() {
        for id in next(&rules[id]) {
            incoming[id] -= 1;
            free.extend((incoming[id] == 0).then_some(id));
        }
    }
    match incoming.iter().all(|count| *count == 0) {
        true => Ok(()),
        false => Err(Error::invalid("a $ref leads back to itself")),
    }
}

/// A keyword's value, if the object has it.
fn typed<'v, T>(
    object: &'v Object,
    key: &str,
    expected: &str,
    read: impl FnOnce(&'v Value) -> Option<T>,
) -> Result<Option<T>> {
    let wrong = || Error::invalid(format_args!("\"{key}\" must be {expected}"));
    let value = object.get(key).map(|it| read(it).ok_or_else(wrong));
    value.transpose()
}

fn entries<'v>(
    object: &'v Object,
    key: &str,
) -> Result<impl Iterator<Item = (&'v String, &'v Value)> + use<'v>> {
    let entries = typed(object, key, "an object", Value::as_object)?;
    Ok(entries.into_iter().flatten())
}

fn is_listed(value: &Value, listed: &[Value]) -> bool {
    let own = identity(value);
    listed.iter().any(|other| identity(other) == own)
}

fn type_bits(value: &Value) -> Option<u8> {
    let bits_of = |name: &Value| Some(types::NAMES.iter().find(|it| name == it.0)?.1);
    match value {
        Value::Array(names) => names.iter().try_fold(0, |all, it| Some(all | bits_of(it)?)),
        name => bits_of(name),
    }
}

fn names(value: &Value) -> Option<BTreeSet<String>> {
    let names = value.as_array()?.iter();
    names.map(|it| it.as_str().map(str::to_owned)).collect()
}

/// In draft 4 the exclusive keyword is true or false, and says how the other is meant.
fn bounds(object: &Object, inclusive: &str, exclusive: &str) -> Result<Vec<NumberBound>> {
    let flag = object.get(exclusive).and_then(Value::as_bool);
    let bound = |key, is_exclusive| {
        let limit = typed(object, key, "a number", Value::as_number)?.cloned();
        Ok(limit.map(|limit| NumberBound {
            limit,
            is_exclusive,
        }))
    };
    let mut bounds = Vec::from_iter(bound(inclusive, flag == Some(true))?);
    if flag.is_none() {
        bounds.extend(bound(exclusive, true)?);
    }
    Ok(bounds)
}

fn counts(object: &Object, of: &str, default_min: usize) -> Result<CountBounds> {
    // 2.0 is a count, too.
    let count = |value: &Value| identity(value).parse::<usize>().ok();
    let read = |end| {
        typed(
            object,
            &format!("{end}{of}"),
            "a non-negative integer",
            count,
        )
    };
    Ok(CountBounds {
        min: read("min")?.unwrap_or(default_min),
        max: read("max")?.unwrap_or(usize::MAX),
    })
}
