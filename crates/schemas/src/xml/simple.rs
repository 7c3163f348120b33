//! Simple types: which texts they allow, and whether one allows all texts of another.
//!
//! Dates and times are ordered by their text, so limits ignore time zones.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};

use regex_automata::meta::Regex;

use crate::pattern::SchemaPattern;
use crate::{Result, WorkBudget};

/// A simple type with the facets of all types that it restricts.
#[derive(Clone, Debug)]
pub(super) struct XsdSimpleType {
    pub(super) variety: SimpleTypeVariety,
    pub(super) white_space: WhiteSpace,
    /// A text has to match one pattern of each step of restriction.
    pub(super) patterns: Vec<Arc<[Arc<SchemaPattern>]>>,
    /// The enumerated values, as [`XsdSimpleType::identity`] writes them.
    pub(super) values: Option<Arc<BTreeSet<String>>>,
    /// The lower bound and whether it is exclusive. `maximum` has the same form.
    pub(super) minimum: Option<(Arc<str>, bool)>,
    pub(super) maximum: Option<(Arc<str>, bool)>,
    pub(super) min_length: usize,
    pub(super) max_length: usize,
    pub(super) total_digits: usize,
    pub(super) fraction_digits: usize,
    /// The nesting depth of lists and unions in this type.
    pub(super) height: usize,
}

#[derive(Clone, Debug)]
pub(super) enum SimpleTypeVariety {
    Atomic(LexicalForm),
    List(Arc<XsdSimpleType>),
    Union(Arc<[Arc<XsdSimpleType>]>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WhiteSpace {
    Preserve,
    Replace,
    Collapse,
}

/// A way to write values: a row of [`FORMS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LexicalForm(usize);

/// The name of a built-in type, and its form. `@` stands for a time zone, `Y`, `M`, `D` and `C` for a year, a month, a day
/// and a time.
const FORMS: [(&str, &str); 22] = [
    ("string", ""),
    ("integer", r"[+-]?[0-9]+"),
    ("decimal", r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)"),
    (
        "double",
        r"[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?|[+-]?INF|NaN",
    ),
    ("boolean", "true|false|1|0"),
    ("date", "{Y}-{M}-{D}@"),
    ("dateTime", "{Y}-{M}-{D}T{C}@"),
    ("time", "{C}@"),
    ("gYear", "{Y}@"),
    ("gYearMonth", "{Y}-{M}@"),
    ("gMonth", "--{M}@"),
    ("gMonthDay", "--{M}-{D}@"),
    ("gDay", "---{D}@"),
    (
        "duration",
        r"-?P([0-9]+Y)?([0-9]+M)?([0-9]+D)?(T([0-9]+H)?([0-9]+M)?([0-9]+(\.[0-9]+)?S)?)?",
    ),
    ("hexBinary", "([0-9a-fA-F]{2})*"),
    (
        "base64Binary",
        "(([A-Za-z0-9+/] ?){4})*(([A-Za-z0-9+/] ?){3}=|([A-Za-z0-9+/] ?){2}= ?=)?",
    ),
    ("language", "[a-zA-Z]{1,8}(-[a-zA-Z0-9]{1,8})*"),
    ("NMTOKEN", "[:{N}]+"),
    ("Name", "[:{S}][:{N}]*"),
    ("NCName", "[{S}][{N}]*"),
    ("QName", "([{S}][{N}]*:)?[{S}][{N}]*"),
    ("anyURI", ""),
];
const PARTS: [(&str, &str); 7] = [
    ("@", "(Z|[+-](0[0-9]|1[0-4]):[0-5][0-9])?"),
    ("{Y}", "-?([1-9][0-9]{3,}|0[0-9]{3})"),
    ("{M}", "(0[1-9]|1[0-2])"),
    ("{D}", "(0[1-9]|[12][0-9]|3[01])"),
    (
        "{C}",
        r"(([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]+)?|24:00:00(\.0+)?)",
    ),
    ("{N}", r"\-.0-9\x{B7}{S}"),
    ("{S}", r"_A-Za-z\x{C0}-\x{EFFFF}"),
];

static REGEXES: LazyLock<[Option<Regex>; FORMS.len()]> = LazyLock::new(|| {
    FORMS.map(|(_, form)| {
        let whole = PARTS.iter().fold(form.to_owned(), |form, (mark, part)| {
            form.replace(mark, part)
        });
        let regex = || Regex::new(&format!("^(?:{whole})$")).expect("a pattern of this file");
        (!form.is_empty()).then(regex)
    })
});

impl LexicalForm {
    pub(super) fn named(name: &str) -> Option<Self> {
        FORMS.iter().position(|(it, _)| *it == name).map(Self)
    }

    fn name(self) -> &'static str {
        FORMS[self.0].0
    }

    fn allows(self, text: &str) -> bool {
        REGEXES[self.0].as_ref().is_none_or(|it| it.is_match(text))
            && match self.name() {
                "date" | "dateTime" => is_day_of_its_month(text),
                "duration" => !text.ends_with(['P', 'T']),
                _ => true,
            }
    }

    fn includes(self, other: Self) -> bool {
        self == other
            || matches!(
                (self.name(), other.name()),
                ("string" | "anyURI", _)
                    | ("decimal" | "double", "integer" | "decimal")
                    | ("NMTOKEN", "Name" | "NCName")
                    | ("Name", "NCName")
            )
    }

    fn order(self, one: &str, other: &str) -> Option<Ordering> {
        match self.name() {
            "integer" | "decimal" => Some(Decimal::of(one).order(&Decimal::of(other))),
            "double" => one.parse::<f64>().ok()?.partial_cmp(&other.parse().ok()?),
            "duration" => Some(Ordering::Equal).filter(|_| one == other),
            _ => Some(one.trim_end_matches('Z').cmp(other.trim_end_matches('Z'))),
        }
    }
}

impl XsdSimpleType {
    /// Without facets.
    pub(super) fn new(variety: SimpleTypeVariety) -> Self {
        let height = match &variety {
            SimpleTypeVariety::Atomic(_) => 0,
            SimpleTypeVariety::List(item) => item.height + 1,
            SimpleTypeVariety::Union(members) => {
                members.iter().map(|it| it.height + 1).max().unwrap_or(0)
            }
        };
        Self {
            variety,
            white_space: WhiteSpace::Collapse,
            patterns: Vec::new(),
            values: None,
            minimum: None,
            maximum: None,
            min_length: 0,
            max_length: usize::MAX,
            total_digits: usize::MAX,
            fraction_digits: usize::MAX,
            height,
        }
    }

    /// `xs:string`.
    pub(super) fn any() -> Self {
        Self {
            white_space: WhiteSpace::Preserve,
            ..Self::new(SimpleTypeVariety::Atomic(LexicalForm(0)))
        }
    }

    /// Why the type does not allow the text, if it does not.
    pub(super) fn refuses(&self, text: &str, budget: &mut WorkBudget) -> Result<Option<String>> {
        budget.spend(2 + text.len() / 4)?;
        let text = self.spaced(text);
        let length = match &self.variety {
            SimpleTypeVariety::Atomic(lexical) if !lexical.allows(&text) => {
                return Ok(Some(format!("it is not a valid {}", lexical.name())));
            }
            SimpleTypeVariety::Atomic(lexical) => length_of(*lexical, &text),
            SimpleTypeVariety::List(item) => {
                for part in text.split_ascii_whitespace() {
                    if let Some(reason) = item.refuses(part, budget)? {
                        return Ok(Some(reason));
                    }
                }
                text.split_ascii_whitespace().count()
            }
            SimpleTypeVariety::Union(members) => {
                if !any(members.iter(), |it| {
                    Ok(it.refuses(&text, budget)?.is_none())
                })? {
                    return Ok(Some("it matches no member type of the union".to_owned()));
                }
                self.min_length
            }
        };
        for step in &self.patterns {
            if !any(step.iter(), |it| {
                Ok(it.matches(&text, budget)? != Some(false))
            })? {
                return Ok(Some("it does not match the pattern".to_owned()));
            }
        }
        Ok(self.breaks_facet(&text, length).map(str::to_owned))
    }

    fn breaks_facet(&self, text: &str, length: usize) -> Option<&'static str> {
        let (digits, value) = (Decimal::of(text), Some((text, false)));
        if !(self.min_length..=self.max_length).contains(&length) {
            Some("it is too short or too long")
        } else if (self.values.as_ref()).is_some_and(|it| !it.contains(&self.identity(text))) {
            Some("it is not one of the allowed values")
        } else if !self.is_within(value, &self.minimum, Ordering::Greater) {
            Some("it is too small")
        } else if !self.is_within(value, &self.maximum, Ordering::Less) {
            Some("it is too large")
        } else if digits.whole.len() + digits.fraction.len() > self.total_digits
            || digits.fraction.len() > self.fraction_digits
        {
            Some("it has too many digits")
        } else {
            None
        }
    }

    /// Whether a value, or another type's limit, is on that side of this limit. What has no order passes.
    fn is_within(
        &self,
        other: Option<(&str, bool)>,
        limit: &Option<(Arc<str>, bool)>,
        side: Ordering,
    ) -> bool {
        let (Some((limit, is_exclusive)), SimpleTypeVariety::Atomic(lexical)) =
            (limit, &self.variety)
        else {
            return true;
        };
        other.is_some_and(
            |(other, is_other_exclusive)| match lexical.order(other, limit) {
                Some(Ordering::Equal) => is_other_exclusive || !is_exclusive,
                order => order.is_none_or(|it| it == side),
            },
        )
    }

    /// Whether this type allows every text that the other does.
    pub(super) fn includes(&self, other: &Self, budget: &mut WorkBudget) -> Result<bool> {
        budget.spend(4 + self.patterns.len() * other.patterns.len())?;
        if let Some(values) = &other.values {
            return any(values.iter(), |it| Ok(self.refuses(it, budget)?.is_some())).map(|it| !it);
        }
        let has_forms = match (&self.variety, &other.variety) {
            (_, SimpleTypeVariety::Union(members)) if !self.has_facets() => {
                return any(members.iter(), |it| Ok(!self.includes(it, budget)?)).map(|it| !it);
            }
            (SimpleTypeVariety::Union(own), SimpleTypeVariety::Union(others)) => {
                let plain = Self::new(SimpleTypeVariety::Union(Arc::clone(own)));
                !any(others.iter(), |it| Ok(!plain.includes(it, budget)?))?
            }
            (SimpleTypeVariety::Union(members), _) => {
                any(members.iter(), |it| it.includes(other, budget))?
            }
            (SimpleTypeVariety::Atomic(own), SimpleTypeVariety::Atomic(other)) => {
                own.includes(*other)
            }
            (SimpleTypeVariety::Atomic(own), SimpleTypeVariety::List(_)) => {
                *own == LexicalForm(0) && !self.has_facets()
            }
            (SimpleTypeVariety::List(own), SimpleTypeVariety::List(other)) => {
                own.includes(other, budget)?
            }
            _ => false,
        };
        Ok(has_forms && self.has_no_stricter_facet(other))
    }

    fn has_facets(&self) -> bool {
        !self.has_no_stricter_facet(&Self::any())
    }

    fn has_no_stricter_facet(&self, other: &Self) -> bool {
        fn limit(limit: &Option<(Arc<str>, bool)>) -> Option<(&str, bool)> {
            limit
                .as_ref()
                .map(|(text, is_exclusive)| (&**text, *is_exclusive))
        }
        let is_implied = |step: &Arc<[Arc<SchemaPattern>]>| {
            let is_in_step = |old: &Arc<SchemaPattern>| step.iter().any(|new| new.text == old.text);
            other.patterns.iter().any(|old| old.iter().all(is_in_step))
        };
        let is_integer =
            matches!(other.variety, SimpleTypeVariety::Atomic(it) if it.name() == "integer");
        self.values.is_none()
            && self.patterns.iter().all(is_implied)
            && self.is_within(limit(&other.minimum), &self.minimum, Ordering::Greater)
            && self.is_within(limit(&other.maximum), &self.maximum, Ordering::Less)
            && self.min_length <= other.min_length
            && self.max_length >= other.max_length
            && self.total_digits >= other.total_digits
            && (is_integer || self.fraction_digits >= other.fraction_digits)
    }

    /// A text that is the same for the ways to write one value.
    pub(super) fn identity(&self, text: &str) -> String {
        let text = self.spaced(text).into_owned();
        let SimpleTypeVariety::Atomic(lexical) = self.variety else {
            return text;
        };
        match lexical.name() {
            "integer" | "decimal" => Decimal::of(&text).canonical(),
            "double" => (text.parse::<f64>().ok().filter(|it| it.is_finite()))
                .map_or(text, |it| it.to_string()),
            "boolean" => ["true", "1"].contains(&text.as_str()).to_string(),
            _ => text,
        }
    }

    fn spaced<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let has_breaks = || text.contains(['\t', '\n', '\r']);
        match (self.white_space, &self.variety) {
            // Each member has its own rule.
            (WhiteSpace::Preserve, _) | (_, SimpleTypeVariety::Union(_)) => text.into(),
            (WhiteSpace::Replace, _) => text.replace(['\t', '\n', '\r'], " ").into(),
            (WhiteSpace::Collapse, _) if !has_breaks() && !text.contains("  ") => {
                text.trim_ascii().into()
            }
            (WhiteSpace::Collapse, _) => {
                let mut collapsed = String::with_capacity(text.len() + 1);
                collapsed.extend(text.split_ascii_whitespace().flat_map(|word| [word, " "]));
                collapsed.pop();
                collapsed.into()
            }
        }
    }
}

fn any<T>(
    items: impl Iterator<Item = T>,
    mut is_true: impl FnMut(T) -> Result<bool>,
) -> Result<bool> {
    for item in items {
        if is_true(item)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// In characters, and for binary types in bytes.
fn length_of(lexical: LexicalForm, text: &str) -> usize {
    match lexical.name() {
        "hexBinary" => text.len() / 2,
        "base64Binary" => text.bytes().filter(|it| !b" =".contains(it)).count() * 3 / 4,
        _ => text.chars().count(),
    }
}

fn is_day_of_its_month(date: &str) -> bool {
    let mut parts = date.trim_start_matches('-').splitn(3, '-');
    let year = parts
        .next()
        .and_then(|it| it.parse::<u64>().ok())
        .unwrap_or(0);
    let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    let last = match parts.next() {
        Some("02") if is_leap => "29",
        Some("02") => "28",
        Some("04" | "06" | "09" | "11") => "30",
        _ => "31",
    };
    parts.next().and_then(|it| it.get(..2)) <= Some(last)
}

/// A number of any length, without the zeros at its ends.
struct Decimal<'t> {
    is_negative: bool,
    whole: &'t str,
    fraction: &'t str,
}

impl<'t> Decimal<'t> {
    fn of(text: &'t str) -> Self {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let (whole, fraction) = (
            whole.trim_start_matches(['+', '-', '0']),
            fraction.trim_end_matches('0'),
        );
        Self {
            is_negative: text.starts_with('-') && whole.len() + fraction.len() > 0,
            whole,
            fraction,
        }
    }

    fn order(&self, other: &Self) -> Ordering {
        let size = |it: &Self| (it.whole.len(), it.whole, it.fraction);
        match (self.is_negative, other.is_negative) {
            (false, false) => size(self).cmp(&size(other)),
            (true, true) => size(other).cmp(&size(self)),
            (own, other) => other.cmp(&own),
        }
    }

    fn canonical(&self) -> String {
        let sign = if self.is_negative { "-" } else { "" };
        let whole = if self.whole.is_empty() {
            "0"
        } else {
            self.whole
        };
        let point = if self.fraction.is_empty() { "" } else { "." };
        format!("{sign}{whole}{point}{}", self.fraction)
    }
}
