//! The built-in simple types, and the facets that restrict a simple type.

use std::collections::BTreeSet;
use std::sync::Arc;

use roxmltree::Node;

use super::simple::{LexicalForm, SimpleTypeVariety, WhiteSpace, XsdSimpleType};
use crate::pattern::{Dialect, PatternCompiler};
use crate::{Error, Result, WorkBudget};

/// The smallest and the largest value of each kind of integer; empty if there is none.
const INTEGERS: [(&str, &str, &str); 12] = [
    ("long", "-9223372036854775808", "9223372036854775807"),
    ("int", "-2147483648", "2147483647"),
    ("short", "-32768", "32767"),
    ("byte", "-128", "127"),
    ("unsignedLong", "0", "18446744073709551615"),
    ("unsignedInt", "0", "4294967295"),
    ("unsignedShort", "0", "65535"),
    ("unsignedByte", "0", "255"),
    ("nonNegativeInteger", "0", ""),
    ("positiveInteger", "1", ""),
    ("nonPositiveInteger", "", "0"),
    ("negativeInteger", "", "-1"),
];

pub(super) fn built_in(name: &str) -> Option<XsdSimpleType> {
    if let Some((_, minimum, maximum)) = INTEGERS.iter().find(|it| it.0 == name) {
        let limit = |text: &str| (!text.is_empty()).then(|| (text.into(), false));
        return Some(XsdSimpleType {
            minimum: limit(minimum),
            maximum: limit(maximum),
            ..built_in("integer")?
        });
    }
    let spaced = |white_space| XsdSimpleType {
        white_space,
        ..XsdSimpleType::any()
    };
    let list = |item| XsdSimpleType {
        min_length: 1,
        ..XsdSimpleType::new(SimpleTypeVariety::List(Arc::new(item)))
    };
    Some(match name {
        "string" | "anySimpleType" | "anyAtomicType" => XsdSimpleType::any(),
        "normalizedString" => spaced(WhiteSpace::Replace),
        "token" => spaced(WhiteSpace::Collapse),
        "float" => built_in("double")?,
        "dateTimeStamp" => built_in("dateTime")?,
        "dayTimeDuration" | "yearMonthDuration" => built_in("duration")?,
        "ID" | "IDREF" | "ENTITY" => built_in("NCName")?,
        "NOTATION" => built_in("QName")?,
        "IDREFS" | "ENTITIES" => list(built_in("NCName")?),
        "NMTOKENS" => list(built_in("NMTOKEN")?),
        _ => XsdSimpleType::new(SimpleTypeVariety::Atomic(LexicalForm::named(name)?)),
    })
}

/// The base with the facets among these children of a `restriction`.
pub(super) fn restrict<'a, 'i: 'a>(
    base: &XsdSimpleType,
    children: impl Iterator<Item = Node<'a, 'i>>,
    compiled: &mut PatternCompiler,
    budget: &mut WorkBudget,
) -> Result<XsdSimpleType> {
    budget.spend(base.patterns.len())?;
    let (mut new, mut patterns, mut values) = (base.clone(), Vec::new(), BTreeSet::new());
    let unlimited = XsdSimpleType::new(base.variety.clone());
    for facet in children {
        let (name, value) = (facet.tag_name().name(), facet.attribute("value"));
        let value = || value.ok_or_else(|| Error::invalid("it has no value").within(name));
        let count = || {
            (value()?.trim().parse())
                .map_err(|_other| Error::invalid("it is not a non-negative integer").within(name))
        };
        let mut limit = || match unlimited.refuses(value()?, budget)? {
            None if value()?.len() > 100 => Err(Error::invalid("it is too long").within(name)),
            None => Ok(Some((value()?.trim().into(), name.ends_with("Exclusive")))),
            Some(reason) => Err(Error::invalid(reason).within(name)),
        };
        match name {
            "pattern" => patterns.push(compiled.compile(value()?, Dialect::Xml)),
            "enumeration" => drop(values.insert(base.identity(value()?))),
            "minInclusive" | "minExclusive" => new.minimum = limit()?,
            "maxInclusive" | "maxExclusive" => new.maximum = limit()?,
            "length" => (new.min_length, new.max_length) = (count()?, count()?),
            "minLength" => new.min_length = count()?,
            "maxLength" => new.max_length = count()?,
            "totalDigits" => new.total_digits = count()?,
            "fractionDigits" => new.fraction_digits = count()?,
            "whiteSpace" if value()? == "collapse" => new.white_space = WhiteSpace::Collapse,
            "whiteSpace" if value()? == "replace" => new.white_space = WhiteSpace::Replace,
            "whiteSpace" | "simpleType" | "attribute" | "attributeGroup" | "anyAttribute"
            | "assertion" | "assert" | "explicitTimezone" => {}
            _ => return Err(Error::invalid("there is no such facet").within(name)),
        }
    }
    new.patterns
        .extend((!patterns.is_empty()).then(|| patterns.into()));
    if !values.is_empty() {
        new.values = Some(Arc::new(values));
    }
    Ok(new)
}
