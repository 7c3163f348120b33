//! Whether a reader's JSON schema allows every value that a writer's allows.
//!
//! Where that cannot be shown rule by rule, the answer is no. Two things pass as they do in other registries, although
//! they may refuse a value: a further branch of `oneOf`, and a newly required property that has a `default`.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use super::check::{allows, type_of};
use super::model::{
    ANYTHING, CountBounds, JsonRuleId, JsonSchema, JsonSchemaKeywords, JsonSchemaRule, NOTHING,
    NumberBound, is_multiple, order, types,
};
use crate::Result;
use crate::findings::CompatibilityFindings;

pub(crate) fn compare(
    reader: &JsonSchema,
    writer: &JsonSchema,
    findings: &mut CompatibilityFindings<'_>,
) -> Result<()> {
    let mut comparison = Comparison {
        reader,
        writer,
        is_swapped: false,
        findings,
    };
    comparison.rules(reader.root, writer.root, types::ALL)
}

struct Comparison<'a, 'b> {
    reader: &'a JsonSchema,
    writer: &'a JsonSchema,
    /// Below `not`, reader and writer change places.
    is_swapped: bool,
    findings: &'a mut CompatibilityFindings<'b>,
}

impl Comparison<'_, '_> {
    /// Compares two rules, for the values of the types in `only`.
    fn rules(&mut self, read: JsonRuleId, written: JsonRuleId, only: u8) -> Result<()> {
        let key = (read << 8) | (usize::from(self.is_swapped) << 7) | usize::from(only);
        if self.findings.begin((key, written))? {
            self.combined(read, written, only)?;
            self.findings.end();
        }
        Ok(())
    }

    fn holds(&mut self, read: JsonRuleId, written: JsonRuleId, only: u8) -> Result<bool> {
        let mark = self.findings.mark();
        self.rules(read, written, only)?;
        Ok(self.findings.has_passed(mark))
    }

    /// Whether the writer's rule allows all that the reader's does.
    fn holds_in_reverse(&mut self, read: JsonRuleId, written: JsonRuleId) -> Result<bool> {
        let mut swapped = Comparison {
            reader: self.writer,
            writer: self.reader,
            is_swapped: !self.is_swapped,
            findings: self.findings,
        };
        swapped.holds(written, read, types::ALL)
    }

    fn below(
        &mut self,
        name: &str,
        read: Option<JsonRuleId>,
        written: Option<JsonRuleId>,
    ) -> Result<()> {
        self.findings.enter(name);
        let (read, written) = (read.unwrap_or(ANYTHING), written.unwrap_or(ANYTHING));
        self.rules(read, written, types::ALL)?;
        self.findings.leave();
        Ok(())
    }

    fn combined(&mut self, read: JsonRuleId, written: JsonRuleId, only: u8) -> Result<()> {
        let (reader, writer) = (self.reader, self.writer);
        let unlimited = JsonSchemaKeywords::default();
        match (&reader.rules[read], &writer.rules[written]) {
            (JsonSchemaRule::All(parts), _) => parts
                .iter()
                .try_for_each(|it| self.rules(*it, written, only)),
            (_, JsonSchemaRule::Any(branches) | JsonSchemaRule::One(branches)) => {
                (branches.iter()).try_for_each(|it| self.rules(read, *it, only))
            }
            // A branch may need several parts of the writer's rule together.
            (
                JsonSchemaRule::Any(branches) | JsonSchemaRule::One(branches),
                JsonSchemaRule::All(_),
            ) if self.any_holds(branches, written, only)? => Ok(()),
            (_, JsonSchemaRule::All(parts)) if !parts.is_empty() => {
                self.by_any_part(read, parts, only)
            }
            (_, JsonSchemaRule::Plain(keywords)) if keywords.values.is_some() => {
                self.values(read, keywords, only)
            }
            (JsonSchemaRule::Any(branches) | JsonSchemaRule::One(branches), rule) => {
                self.by_any_branch(branches, written, only & types_of(rule))
            }
            (JsonSchemaRule::Not(read), JsonSchemaRule::Not(written)) => {
                if !self.holds_in_reverse(*read, *written)? {
                    self.findings.add(
                        "NOT_TYPE_EXTENDED",
                        "the reader's \"not\" excludes more values than the writer's",
                    );
                }
                Ok(())
            }
            (
                JsonSchemaRule::If([condition, then, otherwise]),
                JsonSchemaRule::If([old, old_then, old_otherwise]),
            ) if self.holds(*condition, *old, types::ALL)?
                && self.holds_in_reverse(*condition, *old)? =>
            {
                self.rules(*then, *old_then, only)?;
                self.rules(*otherwise, *old_otherwise, only)
            }
            (JsonSchemaRule::If([_, then, otherwise]), _) => {
                self.rules(*then, written, only)?;
                self.rules(*otherwise, written, only)
            }
            (
                JsonSchemaRule::Unevaluated {
                    inner,
                    properties,
                    items,
                },
                rule,
            ) => self.unevaluated((*inner, *properties, *items), (written, rule), only),
            (_, JsonSchemaRule::Unevaluated { inner, .. }) => self.rules(read, *inner, only),
            (JsonSchemaRule::Plain(read), JsonSchemaRule::Plain(written)) => {
                self.keywords(read, written, only)
            }
            (JsonSchemaRule::Plain(read), _) => self.keywords(read, &unlimited, only),
            (JsonSchemaRule::Not(_), _) => {
                self.findings
                    .add("NOT_TYPE_EXTENDED", "the reader has a new \"not\"");
                Ok(())
            }
        }
    }

    /// The writer's values satisfy all its parts, so one part that keeps within the reader's rule is enough.
    fn by_any_part(&mut self, read: JsonRuleId, parts: &[JsonRuleId], mut only: u8) -> Result<()> {
        self.findings.budget.spend(parts.len())?;
        for part in parts {
            only &= types_of(&self.writer.rules[*part]);
        }
        for part in parts.iter().skip(1) {
            if self.holds(read, *part, only)? {
                return Ok(());
            }
        }
        self.rules(read, parts[0], only)
    }

    fn any_holds(
        &mut self,
        branches: &[JsonRuleId],
        written: JsonRuleId,
        only: u8,
    ) -> Result<bool> {
        for branch in branches {
            if self.holds(*branch, written, only)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn by_any_branch(
        &mut self,
        branches: &[JsonRuleId],
        written: JsonRuleId,
        only: u8,
    ) -> Result<()> {
        // Each type may be read by another branch.
        for bit in (0..7).map(|shift| 1 << shift).filter(|bit| only & bit != 0) {
            if self.any_holds(branches, written, bit)? {
                continue;
            }
            let description = format_args!(
                "the reader does not allow every {} of the writer",
                types::words(bit)
            );
            let kind = match branches.len() {
                0 => "TYPE_CHANGED",
                _ => "SUM_TYPE_NARROWED",
            };
            self.findings.add(kind, description);
            break;
        }
        Ok(())
    }

    fn values(&mut self, read: JsonRuleId, written: &JsonSchemaKeywords, only: u8) -> Result<()> {
        let only = only & written.types.unwrap_or(types::ALL);
        for value in written.values.iter().flat_map(|it| it.values()) {
            self.findings.budget.spend(1)?;
            if type_of(value) & only != 0
                && !allows(self.reader, read, value, self.findings.budget)?
            {
                let description = format_args!("the reader does not allow {value}");
                self.findings.add("ENUM_ARRAY_NARROWED", description);
            }
        }
        Ok(())
    }

    fn unevaluated(
        &mut self,
        (inner, properties, items): (JsonRuleId, Option<JsonRuleId>, Option<JsonRuleId>),
        (written, rule): (JsonRuleId, &JsonSchemaRule),
        only: u8,
    ) -> Result<()> {
        let (old_inner, old_properties, old_items) = match rule {
            JsonSchemaRule::Unevaluated {
                inner,
                properties,
                items,
            } => (*inner, *properties, *items),
            _ => (written, None, None),
        };
        self.rules(inner, old_inner, only)?;
        let evaluated = self.evaluated(self.reader, inner)?;
        for name in self
            .evaluated(self.writer, old_inner)?
            .difference(&evaluated)
        {
            self.below(name, properties, None)?;
        }
        self.below("unevaluatedProperties", properties, old_properties)?;
        self.below("unevaluatedItems", items, old_items)
    }

    /// The names of the properties that a rule, or one that it is made of, has a rule for.
    fn evaluated<'s>(
        &mut self,
        schema: &'s JsonSchema,
        id: JsonRuleId,
    ) -> Result<BTreeSet<&'s String>> {
        let (mut names, mut waiting) = (BTreeSet::new(), vec![id]);
        while let Some(id) = waiting.pop() {
            let before = waiting.len();
            match &schema.rules[id] {
                JsonSchemaRule::Plain(keywords) => {
                    self.findings.budget.spend(keywords.properties.len())?;
                    names.extend(keywords.properties.keys());
                }
                JsonSchemaRule::All(ids) | JsonSchemaRule::Any(ids) | JsonSchemaRule::One(ids) => {
                    waiting.extend(ids);
                }
                JsonSchemaRule::If(ids) => waiting.extend(ids),
                JsonSchemaRule::Unevaluated { inner, .. } => waiting.push(*inner),
                JsonSchemaRule::Not(_) => {}
            }
            self.findings.budget.spend(waiting.len() - before)?;
        }
        Ok(names)
    }

    fn keywords(
        &mut self,
        read: &JsonSchemaKeywords,
        written: &JsonSchemaKeywords,
        only: u8,
    ) -> Result<()> {
        let allowed = read.types.unwrap_or(types::ALL);
        let sent = only & written.types.unwrap_or(types::ALL);
        if sent & !allowed != 0 {
            let kind = match sent & allowed {
                0 => "TYPE_CHANGED",
                _ => "TYPE_NARROWED",
            };
            let (sent, allowed) = (types::words(sent), types::words(allowed));
            let description = format_args!("{sent} cannot be read as {allowed}");
            self.findings.add(kind, description);
        } else if sent != 0 && read.values.is_some() {
            self.findings
                .add("ENUM_ARRAY_NARROWED", "the reader allows only some values");
        }
        let shared = sent & allowed;
        if shared & types::NUMBER != 0 {
            self.numbers(read, written);
        }
        if shared & types::STRING != 0 {
            self.strings(read, written);
        }
        if shared & types::ARRAY != 0 {
            self.arrays(read, written)?;
        }
        if shared & types::OBJECT != 0 {
            self.objects(read, written)?;
        }
        Ok(())
    }

    fn numbers(&mut self, read: &JsonSchemaKeywords, written: &JsonSchemaKeywords) {
        for (kind, read, written, side) in [
            (
                "MINIMUM_INCREASED",
                &read.minimum,
                &written.minimum,
                Ordering::Greater,
            ),
            (
                "MAXIMUM_DECREASED",
                &read.maximum,
                &written.maximum,
                Ordering::Less,
            ),
        ] {
            let implies = |old: &NumberBound, new: &NumberBound| match order(&old.limit, &new.limit)
            {
                Ordering::Equal => old.is_exclusive || !new.is_exclusive,
                other => other == side,
            };
            let mut stricter = read.iter();
            if let Some(new) = stricter.find(|new| !written.iter().any(|old| implies(old, new))) {
                let description = format_args!("the writer allows numbers beyond {}", new.limit);
                self.findings.add(kind, description);
            }
        }
        if let Some(new) = &read.multiple_of
            && !(written.multiple_of.as_ref()).is_some_and(|old| is_multiple(old, new))
        {
            let description = format_args!("the reader allows only multiples of {new}");
            self.findings.add("MULTIPLE_OF_CHANGED", description);
        }
    }

    fn strings(&mut self, read: &JsonSchemaKeywords, written: &JsonSchemaKeywords) {
        let kinds = ["MIN_LENGTH_INCREASED", "MAX_LENGTH_DECREASED"];
        self.counts(kinds, "characters", read.length, written.length);
        if let Some(new) = &read.pattern
            && (written.pattern.as_ref()).is_none_or(|old| old.text != new.text)
        {
            let description = format_args!("only the reader has the pattern {}", new.text);
            self.findings.add("PATTERN_CHANGED", description);
        }
    }

    fn arrays(&mut self, read: &JsonSchemaKeywords, written: &JsonSchemaKeywords) -> Result<()> {
        let kinds = ["MIN_ITEMS_INCREASED", "MAX_ITEMS_DECREASED"];
        self.counts(kinds, "items", read.item_count, written.item_count);
        if read.has_unique_items && !written.has_unique_items {
            self.findings
                .add("UNIQUE_ITEMS_ADDED", "the writer allows duplicate items");
        }
        for index in 0..read.prefix_items.len().max(written.prefix_items.len()) {
            let item =
                |rule: &JsonSchemaKeywords| rule.prefix_items.get(index).copied().or(rule.items);
            self.below(&index.to_string(), item(read), item(written))?;
        }
        self.below("items", read.items, written.items)?;
        if let Some((rule, counts)) = read.contains {
            let (old_rule, old_counts) = written
                .contains
                .unwrap_or((NOTHING, CountBounds::default()));
            self.below("contains", Some(rule), Some(old_rule))?;
            let kinds = ["MIN_CONTAINS_INCREASED", "MAX_CONTAINS_DECREASED"];
            self.counts(kinds, "matching items", counts, old_counts);
        }
        Ok(())
    }

    fn objects(&mut self, read: &JsonSchemaKeywords, written: &JsonSchemaKeywords) -> Result<()> {
        let kinds = ["MIN_PROPERTIES_INCREASED", "MAX_PROPERTIES_DECREASED"];
        self.counts(
            kinds,
            "properties",
            read.property_count,
            written.property_count,
        );
        self.findings.budget.spend(read.required.len())?;
        for name in read.required.difference(&written.required) {
            if !read.defaults.contains(name) {
                let description =
                    "the writer may leave it out, and the reader requires it without a default";
                self.findings
                    .add_at(name, "REQUIRED_ATTRIBUTE_ADDED", description);
            }
        }
        let names = read.properties.keys().chain(written.properties.keys());
        for name in names.collect::<BTreeSet<_>>() {
            self.property(name, read, written)?;
        }
        self.other_properties(read, written)?;
        self.below("propertyNames", read.property_names, written.property_names)?;
        for (name, rules) in &read.dependencies {
            let old = written
                .dependencies
                .get(name)
                .map_or(&[ANYTHING][..], |it| it);
            self.findings.enter(name);
            (rules.iter()).try_for_each(|it| self.by_any_part(*it, old, types::OBJECT))?;
            self.findings.leave();
        }
        Ok(())
    }

    fn property(
        &mut self,
        name: &str,
        read: &JsonSchemaKeywords,
        written: &JsonSchemaKeywords,
    ) -> Result<()> {
        let old = self.rules_for(name, written)?;
        self.findings.enter(name);
        for rule in self.rules_for(name, read)? {
            let mark = self.findings.mark();
            self.by_any_part(rule, &old, types::ALL)?;
            if old == [ANYTHING] && !self.findings.has_passed(mark) {
                self.findings.add(
                    "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                    "the writer allows any value under this name, since it has no \"additionalProperties\": false",
                );
            } else if rule == NOTHING && !self.findings.has_passed(mark) {
                self.findings.add(
                    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                    "the writer has this property, and the reader forbids it",
                );
            }
        }
        self.findings.leave();
        Ok(())
    }

    /// The rules for a property of this name, at least one.
    fn rules_for(&mut self, name: &str, object: &JsonSchemaKeywords) -> Result<Vec<JsonRuleId>> {
        let mut rules = Vec::from_iter(object.properties.get(name).copied());
        self.findings
            .budget
            .spend(1 + object.pattern_properties.len())?;
        for (pattern, id) in &object.pattern_properties {
            if pattern.matches(name, self.findings.budget)? == Some(true) {
                rules.push(*id);
            }
        }
        if rules.is_empty() {
            rules.push(object.additional_properties.unwrap_or(ANYTHING));
        }
        Ok(rules)
    }

    /// Those whose names neither schema lists.
    fn other_properties(
        &mut self,
        read: &JsonSchemaKeywords,
        written: &JsonSchemaKeywords,
    ) -> Result<()> {
        let by_pattern = |object: &JsonSchemaKeywords, text: &str| {
            let mut patterns = object.pattern_properties.iter();
            let same = patterns.find(|(pattern, _)| pattern.text == text);
            same.map(|(_, id)| *id).or(object.additional_properties)
        };
        for (pattern, _) in read
            .pattern_properties
            .iter()
            .chain(&written.pattern_properties)
        {
            self.findings.budget.spend(read.pattern_properties.len())?;
            let text = &pattern.text;
            self.below(text, by_pattern(read, text), by_pattern(written, text))?;
        }
        let mark = self.findings.mark();
        let (new, old) = (read.additional_properties, written.additional_properties);
        self.below("additionalProperties", new, old)?;
        if new == Some(NOTHING) && !self.findings.has_passed(mark) {
            let description = "the writer allows additional properties, and the reader does not";
            self.findings
                .add("ADDITIONAL_PROPERTIES_REMOVED", description);
        }
        Ok(())
    }

    fn counts(
        &mut self,
        kinds: [&'static str; 2],
        of: &str,
        read: CountBounds,
        written: CountBounds,
    ) {
        if read.min > written.min {
            let description = format_args!("the writer allows fewer than {} {of}", read.min);
            self.findings.add(kinds[0], description);
        }
        if read.max < written.max {
            let description = format_args!("the writer allows more than {} {of}", read.max);
            self.findings.add(kinds[1], description);
        }
    }
}

/// The types that a rule allows at most.
fn types_of(rule: &JsonSchemaRule) -> u8 {
    match rule {
        JsonSchemaRule::Plain(keywords) => keywords.types.unwrap_or(types::ALL),
        _ => types::ALL,
    }
}
