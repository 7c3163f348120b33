//! Checks a value against the rules of a JSON schema.

use std::cmp::Ordering;

use serde_json::{Number, Value};

use super::identity::{parse_number, push_identity};
use super::model::{
    JsonRuleId, JsonSchema, JsonSchemaKeywords, JsonSchemaRule, NumberBound, is_multiple, order,
    types,
};
use crate::budget::{DEPTH_MAX, shown};
use crate::json_document::{JsonArray, JsonDocument, JsonObject, JsonValue};
use crate::{Error, Result, WorkBudget};

pub(crate) fn check(schema: &JsonSchema, text: &str, budget: &mut WorkBudget) -> Result<()> {
    let document = JsonDocument::parse(text)?;
    let mut checker = Checker { schema, budget };
    match checker.rule(schema.root, document.root(), &mut None, 0) {
        Ok(()) => Ok(()),
        Err(Stop::Fatal(error)) => Err(error),
        Err(Stop::Mismatch(reason, path)) => {
            let error = Error::invalid(reason);
            Err(path.iter().fold(error, |error, name| error.within(name)))
        }
    }
}

/// Whether one rule of a schema allows a value of another schema.
pub(super) fn allows(
    schema: &JsonSchema,
    id: JsonRuleId,
    value: &Value,
    budget: &mut WorkBudget,
) -> Result<bool> {
    let text = value.to_string();
    budget.spend(text.len() / 4)?;
    let document = JsonDocument::parse(&text)?;
    match (Checker { schema, budget }).rule(id, document.root(), &mut None, DEPTH_MAX / 2) {
        Ok(()) => Ok(true),
        Err(Stop::Mismatch(..)) => Ok(false),
        Err(Stop::Fatal(_)) => Err(Error::TooCostly),
    }
}

enum Stop {
    /// The reason and where it is, innermost first. Branches that are tried fail often, so this allocates little.
    Mismatch(&'static str, Vec<String>),
    /// No other branch may be tried: `not` would turn it into a success.
    Fatal(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Fatal(error)
    }
}

impl Stop {
    fn within(mut self, name: &str) -> Self {
        if let Self::Mismatch(_, path) = &mut self {
            path.push(shown(name).to_owned());
        }
        self
    }
}

type Checked = Result<(), Stop>;

fn require(is_true: bool, otherwise: &'static str) -> Checked {
    match is_true {
        true => Ok(()),
        false => Err(Stop::Mismatch(otherwise, Vec::new())),
    }
}

/// One bit for each property or item, set if a rule has evaluated it. `None` unless an `unevaluated…` keyword needs it.
type Evaluated = Option<Vec<u64>>;

struct Checker<'a> {
    schema: &'a JsonSchema,
    budget: &'a mut WorkBudget,
}

impl Checker<'_> {
    fn rule(
        &mut self,
        id: JsonRuleId,
        value: JsonValue<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        self.budget.spend(1)?;
        if depth > DEPTH_MAX {
            return Err(Error::too_deep().into());
        }
        let (schema, depth) = (self.schema, depth + 1);
        match &schema.rules[id] {
            JsonSchemaRule::Plain(keywords) => self.keywords(keywords, value, seen, depth),
            JsonSchemaRule::All(ids) => {
                (ids.iter()).try_for_each(|id| self.rule(*id, value, seen, depth))
            }
            JsonSchemaRule::Any(ids) if ids.is_empty() => require(false, "it is not allowed"),
            JsonSchemaRule::Any(ids) => {
                let enough = if seen.is_some() { usize::MAX } else { 1 };
                let count = self.count_matching(ids, enough, value, seen, depth)?;
                require(count > 0, "it matches no branch of anyOf")
            }
            JsonSchemaRule::One(ids) => {
                let count = self.count_matching(ids, 2, value, seen, depth)?;
                require(count == 1, "it does not match exactly one branch of oneOf")
            }
            JsonSchemaRule::Not(id) => {
                let is_match = self.matches(*id, value, &mut None, depth)?;
                require(!is_match, "it matches what \"not\" forbids")
            }
            JsonSchemaRule::If([condition, then, otherwise]) => {
                let is_match = self.matches(*condition, value, seen, depth)?;
                self.rule(*if is_match { then } else { otherwise }, value, seen, depth)
            }
            JsonSchemaRule::Unevaluated {
                inner,
                properties,
                items,
            } => {
                let rest = if matches!(value, JsonValue::Object(_)) {
                    properties
                } else {
                    items
                };
                self.unevaluated(*inner, *rest, value, seen, depth)
            }
        }
    }

    fn matches(
        &mut self,
        id: JsonRuleId,
        value: JsonValue<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Result<bool> {
        // What a failed branch has evaluated does not count.
        let mut own = seen.as_ref().map(|seen| vec![0; seen.len()]);
        self.budget.spend(own.as_ref().map_or(0, Vec::len) / 8)?;
        match self.rule(id, value, &mut own, depth) {
            Ok(()) => {
                let words = seen.iter_mut().flatten().zip(own.iter().flatten());
                words.for_each(|(word, added)| *word |= added);
                Ok(true)
            }
            Err(Stop::Fatal(error)) => Err(error),
            Err(Stop::Mismatch(..)) => Ok(false),
        }
    }

    fn count_matching(
        &mut self,
        ids: &[JsonRuleId],
        enough: usize,
        value: JsonValue<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Result<usize> {
        let mut count = 0;
        for id in ids {
            count += usize::from(self.matches(*id, value, seen, depth)?);
            if count == enough {
                break;
            }
        }
        Ok(count)
    }

    fn unevaluated(
        &mut self,
        inner: JsonRuleId,
        rest: Option<JsonRuleId>,
        value: JsonValue<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let Some(rest) = rest else {
            return self.rule(inner, value, seen, depth);
        };
        let (object, array) = match value {
            JsonValue::Object(object) => (Some(object), None),
            JsonValue::Array(array) => (None, Some(array)),
            _ => (None, None),
        };
        let count = object.map_or(0, JsonObject::len) + array.map_or(0, JsonArray::len);
        self.budget.spend(count / 4)?;
        let mut own = Some(vec![0; count.div_ceil(64)]);
        self.rule(inner, value, &mut own, depth)?;
        let own = own.unwrap_or_default();
        let members = object.into_iter().flat_map(JsonObject::members);
        let items = array.into_iter().flat_map(JsonArray::items);
        let parts = members.chain(items.map(|item| ("an item", item)));
        for (index, (name, part)) in parts.enumerate() {
            if own[index / 64] & (1 << (index % 64)) == 0 {
                let checked = self.rule(rest, part, &mut None, depth);
                checked.map_err(|stop| stop.within(name))?;
            }
            note(seen, index);
        }
        Ok(())
    }

    fn keywords(
        &mut self,
        rule: &JsonSchemaKeywords,
        value: JsonValue<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let mut number = None;
        let own_type = match value {
            JsonValue::Null => types::NULL,
            JsonValue::Bool(_) => types::BOOLEAN,
            JsonValue::Number(text) => {
                self.budget.spend(text.len() / 8)?;
                type_of_number(number.insert(parse_number(text)?))
            }
            JsonValue::String(_) => types::STRING,
            JsonValue::Array(_) => types::ARRAY,
            JsonValue::Object(_) => types::OBJECT,
        };
        let allowed = rule.types.unwrap_or(types::ALL);
        require(allowed & own_type != 0, "it has the wrong type")?;
        if let Some(values) = &rule.values {
            let mut identity = String::new();
            self.push_identity(value, &mut identity)?;
            require(
                values.contains_key(&identity),
                "it is not one of the allowed values",
            )?;
        }
        match value {
            JsonValue::String(text) => self.string(rule, text),
            JsonValue::Array(array) => self.array(rule, array, seen, depth),
            JsonValue::Object(object) => {
                self.object(rule, object, seen, depth)?;
                for (name, ids) in &rule.dependencies {
                    self.budget.spend_bytes(name.len())?;
                    if object.get(name).is_some() {
                        ids.iter()
                            .try_for_each(|id| self.rule(*id, value, seen, depth))?;
                    }
                }
                Ok(())
            }
            _ => number.map_or(Ok(()), |number| check_number(rule, &number)),
        }
    }

    fn string(&mut self, rule: &JsonSchemaKeywords, text: &str) -> Checked {
        if rule.length != Default::default() {
            self.budget.spend_bytes(text.len())?;
            let is_allowed = rule.length.allow(text.chars().count());
            require(is_allowed, "it is too short or too long")?;
        }
        let Some(pattern) = &rule.pattern else {
            return Ok(());
        };
        let is_match = pattern.matches(text, self.budget)?;
        require(is_match != Some(false), "it does not match the pattern")
    }

    fn array(
        &mut self,
        rule: &JsonSchemaKeywords,
        array: JsonArray<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let is_allowed = rule.item_count.allow(array.len());
        require(is_allowed, "it has too few or too many items")?;
        self.budget.spend(array.len() / 4)?;
        let mut contained = 0;
        for (index, item) in array.items().enumerate() {
            if let Some(id) = rule.prefix_items.get(index).copied().or(rule.items) {
                let checked = self.rule(id, item, &mut None, depth);
                checked.map_err(|stop| stop.within(&index.to_string()))?;
                note(seen, index);
            }
            if let Some((id, _)) = rule.contains
                && self.matches(id, item, &mut None, depth)?
            {
                contained += 1;
                note(seen, index);
            }
        }
        if rule.has_unique_items {
            require(self.are_distinct(array)?, "it has duplicate items")?;
        }
        let is_allowed = rule
            .contains
            .is_none_or(|(_, counts)| counts.allow(contained));
        require(is_allowed, "too few or too many items match \"contains\"")
    }

    /// Keeps the identities in one buffer, because a set of strings takes many times the size of short items.
    fn are_distinct(&mut self, array: JsonArray<'_>) -> Result<bool> {
        self.budget.spend(4 * array.len())?;
        let (mut identities, mut spans) = (String::new(), Vec::with_capacity(array.len()));
        let length = |identities: &String| u32::try_from(identities.len()).map_err(Error::invalid);
        for item in array.items() {
            let start = length(&identities)?;
            self.push_identity(item, &mut identities)?;
            spans.push((start, length(&identities)?));
        }
        let identity = |&(start, end): &(u32, u32)| &identities[start as usize..end as usize];
        spans.sort_unstable_by_key(identity);
        Ok(spans
            .windows(2)
            .all(|pair| identity(&pair[0]) != identity(&pair[1])))
    }

    /// A name that occurs more than once counts as one property, and each of its values is checked: readers differ in
    /// which one they take.
    fn object(
        &mut self,
        rule: &JsonSchemaKeywords,
        object: JsonObject<'_>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        if rule.property_count != Default::default() {
            let name_bytes: usize = object.members().map(|(name, _)| 16 + name.len()).sum();
            self.budget.spend_bytes(name_bytes)?;
            let count = object.len() - object.repeated_names().count();
            require(
                rule.property_count.allow(count),
                "it has too few or too many properties",
            )?;
        }
        for name in &rule.required {
            self.budget.spend_bytes(name.len())?;
            require(object.get(name).is_some(), "it is missing")
                .map_err(|stop| stop.within(name))?;
        }
        for (index, (name, value)) in object.members().enumerate() {
            self.budget.spend_bytes(name.len())?;
            let is_evaluated = self.property(rule, name, value, depth);
            if is_evaluated.map_err(|stop| stop.within(name))? {
                note(seen, index);
            }
        }
        Ok(())
    }

    /// Returns whether there is a rule for the property.
    fn property(
        &mut self,
        rule: &JsonSchemaKeywords,
        name: &str,
        value: JsonValue<'_>,
        depth: usize,
    ) -> Result<bool, Stop> {
        if let Some(id) = rule.property_names {
            self.rule(id, JsonValue::String(name), &mut None, depth)?;
        }
        let own = rule.properties.get(name);
        let mut has_rule = own.is_some();
        if let Some(id) = own {
            self.rule(*id, value, &mut None, depth)?;
        }
        for (pattern, id) in &rule.pattern_properties {
            self.budget.spend(1)?;
            let is_match = pattern.matches(name, self.budget)?;
            has_rule |= is_match != Some(false);
            if is_match == Some(true) {
                self.rule(*id, value, &mut None, depth)?;
            }
        }
        match rule.additional_properties {
            Some(id) if !has_rule => self.rule(id, value, &mut None, depth).map(|()| true),
            _ => Ok(has_rule),
        }
    }

    fn push_identity(&mut self, value: JsonValue<'_>, out: &mut String) -> Result<()> {
        let before = out.len();
        push_identity(value, out)?;
        self.budget.spend((out.len() - before) / 2 + 1)
    }
}

fn note(seen: &mut Evaluated, index: usize) {
    if let Some(seen) = seen {
        seen[index / 64] |= 1 << (index % 64);
    }
}

fn check_number(rule: &JsonSchemaKeywords, number: &Number) -> Checked {
    let keeps = |bounds: &[NumberBound], side| {
        bounds
            .iter()
            .all(|bound| match order(number, &bound.limit) {
                Ordering::Equal => !bound.is_exclusive,
                other => other == side,
            })
    };
    require(keeps(&rule.minimum, Ordering::Greater), "it is too small")?;
    require(keeps(&rule.maximum, Ordering::Less), "it is too large")?;
    let is_fitting = (rule.multiple_of.as_ref()).is_none_or(|of| is_multiple(number, of));
    require(is_fitting, "it is not a multiple of \"multipleOf\"")
}

fn type_of_number(number: &Number) -> u8 {
    if number.as_f64().is_some_and(|double| double.fract() != 0.0) {
        types::FRACTION
    } else {
        types::INTEGER
    }
}

pub(super) fn type_of(value: &Value) -> u8 {
    match value {
        Value::Null => types::NULL,
        Value::Bool(_) => types::BOOLEAN,
        Value::Number(number) => type_of_number(number),
        Value::String(_) => types::STRING,
        Value::Array(_) => types::ARRAY,
        Value::Object(_) => types::OBJECT,
    }
}
