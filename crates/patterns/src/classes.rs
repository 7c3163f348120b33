//! Resolves a character class to its code points.

use std::sync::LazyLock;

use regex_syntax::ast::{
    self, Ast, ClassPerlKind, ClassSet, ClassSetBinaryOpKind, ClassSetItem, ClassUnicodeKind,
};
use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, HirKind};

use crate::budget::{Error, PatternBudget, Result};
use crate::rewrite::PatternSyntax;

/// Lines of a first code point, a last one and a name.
const BLOCKS: &str = include_str!("blocks.txt");
/// For a class that `regex-syntax` resolves, and for each Unicode property in it. `\p{age=…}` is a union of many tables.
const LOOKUP_STEPS: usize = 200;
const PROPERTY_STEPS: usize = 2000;
const PROPERTY_WITH_VALUE_STEPS: usize = 20_000;

/// The characters that have another case: about 3,000 of 1.1 million. Only these need to be folded.
static CASED: LazyLock<ClassUnicode> = LazyLock::new(|| {
    let cased = parse_class(r"[\p{Cased}\p{Changes_When_Casemapped}]");
    cased.expect("regex-syntax has both properties")
});

/// The flags `i`, `m` and `s`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct PatternFlags {
    pub(crate) ignores_case: bool,
    pub(crate) is_multi_line: bool,
    pub(crate) dot_matches_all: bool,
}

pub(crate) struct ClassResolver<'a> {
    pub(crate) syntax: PatternSyntax,
    pub(crate) budget: &'a mut PatternBudget,
}

impl ClassResolver<'_> {
    /// The characters that a literal, a dot or a class matches.
    pub(crate) fn resolve(&mut self, ast: &Ast, flags: PatternFlags) -> Result<ClassUnicode> {
        match ast {
            Ast::Literal(literal) => self.fold(range(literal.c, literal.c), flags),
            Ast::ClassPerl(class) => self.perl(class),
            Ast::ClassUnicode(class) => self.property(class, flags),
            Ast::ClassBracketed(class) => Ok(negated(self.set(&class.kind, flags)?, class.negated)),
            _ => self.look_up(match self.syntax {
                _ if flags.dot_matches_all => "(?s:.)",
                PatternSyntax::Re2 | PatternSyntax::Java => r"[^\n]",
                PatternSyntax::Ecma => r"[^\n\r\u2028\u2029]",
                PatternSyntax::Xml => r"[^\n\r]",
            }),
        }
    }

    fn set(&mut self, set: &ClassSet, flags: PatternFlags) -> Result<ClassUnicode> {
        let operation = match set {
            ClassSet::Item(item) => return self.item(item, flags),
            ClassSet::BinaryOp(operation) => operation,
        };
        let mut left = self.set(&operation.lhs, flags)?;
        let right = self.set(&operation.rhs, flags)?;
        self.budget.spend(left.ranges().len())?;
        match operation.kind {
            ClassSetBinaryOpKind::Intersection => left.intersect(&right),
            ClassSetBinaryOpKind::Difference => left.difference(&right),
            ClassSetBinaryOpKind::SymmetricDifference => left.symmetric_difference(&right),
        }
        Ok(left)
    }

    fn item(&mut self, item: &ClassSetItem, flags: PatternFlags) -> Result<ClassUnicode> {
        let class = match item {
            ClassSetItem::Empty(_) => ClassUnicode::empty(),
            ClassSetItem::Literal(literal) => self.fold(range(literal.c, literal.c), flags)?,
            ClassSetItem::Range(ends) => self.fold(range(ends.start.c, ends.end.c), flags)?,
            ClassSetItem::Ascii(class) => {
                let name = format!("{:?}", class.kind).to_ascii_lowercase();
                let members = self.look_up(&format!("[[:{name}:]]"))?;
                negated(self.fold(members, flags)?, class.negated)
            }
            ClassSetItem::Unicode(class) => self.property(class, flags)?,
            ClassSetItem::Perl(class) => self.perl(class)?,
            ClassSetItem::Bracketed(class) => negated(self.set(&class.kind, flags)?, class.negated),
            ClassSetItem::Union(union) => {
                let mut ranges = Vec::new();
                for item in &union.items {
                    ranges.extend_from_slice(self.item(item, flags)?.ranges());
                }
                ClassUnicode::new(ranges)
            }
        };
        // Pays for the operation that takes this class as an operand.
        self.budget.spend(2 * class.ranges().len())?;
        Ok(class)
    }

    fn perl(&mut self, class: &ast::ClassPerl) -> Result<ClassUnicode> {
        let members = self.look_up(match (&class.kind, self.syntax) {
            (ClassPerlKind::Digit, PatternSyntax::Xml) => r"\p{Nd}",
            (ClassPerlKind::Digit, _) => "[0-9]",
            (ClassPerlKind::Space, PatternSyntax::Xml) => r"[ \t\n\r]",
            (ClassPerlKind::Space, PatternSyntax::Ecma) => r"[\t-\r\p{Z}\uFEFF]",
            (ClassPerlKind::Space, _) => r"[ \t-\r]",
            (ClassPerlKind::Word, PatternSyntax::Xml) => r"[^\p{P}\p{Z}\p{C}]",
            (ClassPerlKind::Word, _) => "[0-9A-Za-z_]",
        })?;
        Ok(negated(members, class.negated))
    }

    fn property(&mut self, class: &ast::ClassUnicode, flags: PatternFlags) -> Result<ClassUnicode> {
        let members = match &class.kind {
            ClassUnicodeKind::OneLetter(letter) => self.named(&letter.to_string())?,
            ClassUnicodeKind::Named(name) => self.named(name)?,
            ClassUnicodeKind::NamedValue { name, value, .. } => {
                self.budget.spend(PROPERTY_WITH_VALUE_STEPS)?;
                self.named(&format!("{name}={value}"))?
            }
        };
        Ok(negated(self.fold(members, flags)?, class.is_negated()))
    }

    /// The members of `\p{name}`. Blocks are `IsGreek` in XML Schema and `InGreek` in Java, where `IsGreek` is the script.
    fn named(&mut self, name: &str) -> Result<ClassUnicode> {
        self.budget.spend(LOOKUP_STEPS + PROPERTY_STEPS)?;
        let block_after = |prefix| name.strip_prefix(prefix).and_then(block);
        let is_xml = self.syntax == PatternSyntax::Xml;
        let members = (is_xml.then(|| block_after("Is")).flatten())
            .or_else(|| parse_class(&format!(r"\p{{{name}}}")))
            .or_else(|| block_after("In").or_else(|| block_after("Is")))
            .or_else(|| {
                let is_posix = ["Alnum", "Blank", "Graph", "Print", "XDigit"].contains(&name);
                is_posix.then(|| parse_class(&format!("[[:{}:]]", name.to_ascii_lowercase())))?
            })
            // Text in UTF-8 has no surrogates.
            .or_else(|| (name == "Cs").then(ClassUnicode::empty));
        members.ok_or_else(|| {
            // Java has further properties, and later versions of Unicode have further blocks.
            let prefixes = ["Is", "In", "java"];
            if prefixes.iter().any(|prefix| name.starts_with(prefix)) {
                Error::Unsupported("this Unicode property")
            } else {
                Error::Invalid("unknown Unicode property".to_owned())
            }
        })
    }

    /// Resolves a class that is written in this file.
    fn look_up(&mut self, text: &str) -> Result<ClassUnicode> {
        let properties = text.matches(r"\p").count();
        (self.budget).spend(LOOKUP_STEPS + properties * PROPERTY_STEPS)?;
        parse_class(text).ok_or(Error::Unsupported("this character class"))
    }

    /// Adds the other cases of each member under the flag `i`.
    fn fold(&mut self, mut class: ClassUnicode, flags: PatternFlags) -> Result<ClassUnicode> {
        if flags.ignores_case {
            (self.budget).spend(CASED.ranges().len() / 4 + class.ranges().len())?;
            let mut cased = class.clone();
            cased.intersect(&CASED);
            let members: usize = cased.iter().map(ClassUnicodeRange::len).sum();
            self.budget.spend(3 * members)?;
            cased.case_fold_simple();
            class.union(&cased);
        }
        Ok(class)
    }
}

fn range(start: char, end: char) -> ClassUnicode {
    ClassUnicode::new([ClassUnicodeRange::new(start, end)])
}

fn negated(mut class: ClassUnicode, is_negated: bool) -> ClassUnicode {
    if is_negated {
        class.negate();
    }
    class
}

fn parse_class(text: &str) -> Option<ClassUnicode> {
    match regex_syntax::parse(text).ok()?.into_kind() {
        HirKind::Class(Class::Unicode(class)) => Some(class),
        HirKind::Literal(literal) => {
            let only = str::from_utf8(&literal.0).ok()?.chars().next()?;
            Some(range(only, only))
        }
        _ => None,
    }
}

/// The Unicode block of this name, in which case, spaces, hyphens and underscores do not count.
fn block(name: &str) -> Option<ClassUnicode> {
    let name = name.replace([' ', '-', '_'], "");
    let mut lines = BLOCKS.lines().filter_map(|line| line.rsplit_once(' '));
    let (ends, _) = lines.find(|(_, known)| known.eq_ignore_ascii_case(&name))?;
    let (start, end) = ends.split_once(' ')?;
    let character = |hex| char::from_u32(u32::from_str_radix(hex, 16).ok()?);
    // The blocks of surrogates have no characters.
    let ends = character(start).zip(character(end));
    Some(ends.map_or_else(ClassUnicode::empty, |(start, end)| range(start, end)))
}
