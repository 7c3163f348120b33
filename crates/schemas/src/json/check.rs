//! Checks a value against the rules of a JSON schema.

use std::cmp::Ordering;
use std::collections::HashSet;

use serde_json::{Map, Number, Value};

use super::model::{Bound, Id, Keywords, Rule, Schema, identity, is_multiple, order, types};
use crate::budget::DEPTH_MAX;
use crate::{Budget, Error, Result};

pub(crate) fn check(schema: &Schema, value: &Value, budget: &mut Budget) -> Result<()> {
    let mut checker = Checker { schema, budget };
    match checker.rule(schema.root, value, &mut None, 0) {
        Ok(()) => Ok(()),
        Err(Stop::Fatal(error)) => Err(error),
        Err(Stop::Mismatch(reason, path)) => {
            let error = Error::invalid(reason);
            Err(path.iter().fold(error, |error, name| error.within(name)))
        }
    }
}

/// Whether one rule of a schema allows the value.
pub(super) fn allows(schema: &Schema, id: Id, value: &Value, budget: &mut Budget) -> Result<bool> {
    match (Checker { schema, budget }).rule(id, value, &mut None, DEPTH_MAX / 2) {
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
    fn within(mut self, name: impl ToString) -> Self {
        if let Self::Mismatch(_, path) = &mut self {
            path.push(name.to_string());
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

/// The places of the properties or items that a rule has looked at. `None` unless an `unevaluated…` keyword asks.
type Evaluated = Option<Vec<usize>>;

struct Checker<'a> {
    schema: &'a Schema,
    budget: &'a mut Budget,
}

impl Checker<'_> {
    fn rule(&mut self, id: Id, value: &Value, seen: &mut Evaluated, depth: usize) -> Checked {
        self.budget.spend(1)?;
        if depth > DEPTH_MAX {
            return Err(Error::too_deep().into());
        }
        let (schema, depth) = (self.schema, depth + 1);
        match &schema.rules[id] {
            Rule::Plain(keywords) => self.keywords(keywords, value, seen, depth),
            Rule::All(ids) => (ids.iter()).try_for_each(|id| self.rule(*id, value, seen, depth)),
            Rule::Any(ids) if ids.is_empty() => require(false, "it is not allowed"),
            Rule::Any(ids) => {
                let enough = if seen.is_some() { usize::MAX } else { 1 };
                let count = self.count_matching(ids, enough, value, seen, depth)?;
                require(count > 0, "it matches no branch of anyOf")
            }
            Rule::One(ids) => {
                let count = self.count_matching(ids, 2, value, seen, depth)?;
                require(count == 1, "it does not match exactly one branch of oneOf")
            }
            Rule::Not(id) => {
                let is_match = self.matches(*id, value, &mut None, depth)?;
                require(!is_match, "it matches what \"not\" forbids")
            }
            Rule::If([condition, then, otherwise]) => {
                let is_match = self.matches(*condition, value, seen, depth)?;
                self.rule(*if is_match { then } else { otherwise }, value, seen, depth)
            }
            Rule::Unevaluated {
                inner,
                properties,
                items,
            } => {
                let rest = if value.is_object() { properties } else { items };
                self.unevaluated(*inner, *rest, value, seen, depth)
            }
        }
    }

    fn matches(
        &mut self,
        id: Id,
        value: &Value,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Result<bool> {
        let before = seen.as_ref().map_or(0, Vec::len);
        match self.rule(id, value, seen, depth) {
            Ok(()) => Ok(true),
            Err(Stop::Fatal(error)) => Err(error),
            Err(Stop::Mismatch(..)) => {
                seen.iter_mut().for_each(|seen| seen.truncate(before));
                Ok(false)
            }
        }
    }

    fn count_matching(
        &mut self,
        ids: &[Id],
        enough: usize,
        value: &Value,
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
        inner: Id,
        rest: Option<Id>,
        value: &Value,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let Some(rest) = rest else {
            return self.rule(inner, value, seen, depth);
        };
        let mut own = Some(Vec::new());
        self.rule(inner, value, &mut own, depth)?;
        let own: HashSet<usize> = own.into_iter().flatten().collect();
        let entries = value.as_object().into_iter().flatten();
        let entries = entries.map(|(name, value)| (name.as_str(), value));
        let items = value.as_array().into_iter().flatten();
        let parts = entries.chain(items.map(|item| ("an item", item)));
        for (index, (name, part)) in parts.enumerate() {
            if !own.contains(&index) {
                let checked = self.rule(rest, part, &mut None, depth);
                checked.map_err(|it| it.within(name))?;
            }
            note(seen, index);
        }
        Ok(())
    }

    fn keywords(
        &mut self,
        rule: &Keywords,
        value: &Value,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let allowed = rule.types.unwrap_or(types::ALL);
        require(allowed & type_of(value) != 0, "it has the wrong type")?;
        if let Some(values) = &rule.values {
            let is_listed = values.contains_key(&self.identity(value)?);
            require(is_listed, "it is none of the allowed values")?;
        }
        match value {
            Value::Number(number) => check_number(rule, number),
            Value::String(text) => self.string(rule, text),
            Value::Array(items) => self.array(rule, items, seen, depth),
            Value::Object(object) => {
                self.object(rule, object, seen, depth)?;
                self.budget.spend(rule.dependencies.len())?;
                let dependencies = rule.dependencies.iter();
                let present = dependencies.filter(|(name, _)| object.contains_key(*name));
                let mut ids = present.flat_map(|(_, ids)| ids);
                ids.try_for_each(|id| self.rule(*id, value, seen, depth))
            }
            Value::Null | Value::Bool(_) => Ok(()),
        }
    }

    fn string(&mut self, rule: &Keywords, text: &str) -> Checked {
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
        rule: &Keywords,
        items: &[Value],
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let is_allowed = rule.item_count.allow(items.len());
        require(is_allowed, "it has too few or too many items")?;
        self.budget.spend(items.len() / 4)?;
        let (mut contained, mut distinct) = (0, HashSet::new());
        for (index, item) in items.iter().enumerate() {
            if let Some(id) = rule.prefix_items.get(index).copied().or(rule.items) {
                let checked = self.rule(id, item, &mut None, depth);
                checked.map_err(|it| it.within(index))?;
                note(seen, index);
            }
            if let Some((id, _)) = rule.contains
                && self.matches(id, item, &mut None, depth)?
            {
                contained += 1;
                note(seen, index);
            }
            if rule.has_unique_items {
                let is_new = distinct.insert(self.identity(item)?);
                require(is_new, "it has an item twice")?;
            }
        }
        let is_allowed = rule.contains.is_none_or(|(_, it)| it.allow(contained));
        require(is_allowed, "too few or too many items match \"contains\"")
    }

    fn object(
        &mut self,
        rule: &Keywords,
        object: &Map<String, Value>,
        seen: &mut Evaluated,
        depth: usize,
    ) -> Checked {
        let is_allowed = rule.property_count.allow(object.len());
        require(is_allowed, "it has too few or too many properties")?;
        for name in &rule.required {
            self.budget.spend_bytes(name.len())?;
            require(object.contains_key(name), "it is missing").map_err(|it| it.within(name))?;
        }
        for (index, (name, value)) in object.iter().enumerate() {
            self.budget.spend_bytes(name.len())?;
            let is_evaluated = self.property(rule, name, value, depth);
            if is_evaluated.map_err(|it| it.within(name))? {
                note(seen, index);
            }
        }
        Ok(())
    }

    /// Returns whether there is a rule for the property.
    fn property(
        &mut self,
        rule: &Keywords,
        name: &str,
        value: &Value,
        depth: usize,
    ) -> Result<bool, Stop> {
        if let Some(id) = rule.property_names {
            self.rule(id, &Value::from(name), &mut None, depth)?;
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

    fn identity(&mut self, value: &Value) -> Result<String> {
        let identity = identity(value);
        self.budget.spend(identity.len() / 2 + 1)?;
        Ok(identity)
    }
}

fn note(seen: &mut Evaluated, index: usize) {
    seen.iter_mut().for_each(|seen| seen.push(index));
}

fn check_number(rule: &Keywords, number: &Number) -> Checked {
    let keeps = |bounds: &[Bound], side| {
        bounds.iter().all(|it| match order(number, &it.limit) {
            Ordering::Equal => !it.is_exclusive,
            other => other == side,
        })
    };
    require(keeps(&rule.minimum, Ordering::Greater), "it is too small")?;
    require(keeps(&rule.maximum, Ordering::Less), "it is too large")?;
    let is_fitting = (rule.multiple_of.as_ref()).is_none_or(|of| is_multiple(number, of));
    require(is_fitting, "it is no multiple of \"multipleOf\"")
}

pub(super) fn type_of(value: &Value) -> u8 {
    match value {
        Value::Null => types::NULL,
        Value::Bool(_) => types::BOOLEAN,
        Value::Number(it) if it.as_f64().is_some_and(|it| it.fract() != 0.0) => types::FRACTION,
        Value::Number(_) => types::INTEGER,
        Value::String(_) => types::STRING,
        Value::Array(_) => types::ARRAY,
        Value::Object(_) => types::OBJECT,
    }
}
