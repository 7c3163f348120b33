//! Rewrites a pattern into the syntax of `regex-syntax`, in one pass. What `\d`, `\s`, `\w`, `\p` and the dot match is left
//! to `classes`.

use crate::budget::{Error, Result};

/// Classes within classes.
const CLASS_DEPTH_MAX: usize = 32;
/// The first and the further characters of an XML name.
const NAME_START: &str = r"_:A-Za-z\xC0-\x{EFFFF}";
const NAME_REST: &str = r"\-._:0-9A-Za-z\xB7\xC0-\x{EFFFF}";

/// The dialect of a pattern. Each also takes the unambiguous syntax of the others, such as `(?i)` and `\Q…\E`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatternSyntax {
    /// RE2, which Kafka uses for subscriptions and transactional ids. A pattern has to match the whole text.
    Re2,
    /// `java.util.regex`, in which classes can be nested and intersected. A pattern has to match the whole text.
    Java,
    /// JavaScript, which JSON Schema uses. A pattern may match anywhere in the text.
    Ecma,
    /// XML Schema. A pattern has to match the whole text, and `^` and `$` are ordinary characters.
    Xml,
}

use PatternSyntax::{Ecma, Java, Re2, Xml};

/// Returns the rewritten text, and a feature in it that cannot be matched. A placeholder stands for such a feature, so that
/// the parser still finds mistakes in the rest.
pub(crate) fn rewrite(text: &str, syntax: PatternSyntax) -> Result<(String, Option<&'static str>)> {
    let mut rewriter = PatternRewriter {
        rest: text,
        out: String::with_capacity(text.len()),
        syntax,
        unsupported: None,
    };
    while let Some(character) = rewriter.next() {
        rewriter.token(character)?;
    }
    Ok((rewriter.out, rewriter.unsupported))
}

/// What a character or an escape sequence stands for.
enum PatternAtom {
    Literal(char),
    /// A class or an assertion, already rewritten.
    Other(String),
}

use PatternAtom::{Literal, Other};

struct PatternRewriter<'a> {
    rest: &'a str,
    out: String,
    syntax: PatternSyntax,
    unsupported: Option<&'static str>,
}

impl<'a> PatternRewriter<'a> {
    fn next(&mut self) -> Option<char> {
        let character = self.rest.chars().next()?;
        self.rest = &self.rest[character.len_utf8()..];
        Some(character)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// The text between `open` and `close`, if the rest starts so and `is_inside` holds for all of it.
    fn enclosed(&self, open: &str, is_inside: fn(char) -> bool, close: &str) -> Option<&'a str> {
        let inner = self.rest.strip_prefix(open)?;
        let after = inner.trim_start_matches(is_inside);
        (after.starts_with(close)).then(|| &inner[..inner.len() - after.len()])
    }

    /// As [`Self::enclosed`], and moves past it.
    fn take(&mut self, open: &str, is_inside: fn(char) -> bool, close: &str) -> Option<&'a str> {
        let inner = self.enclosed(open, is_inside, close)?;
        self.rest = &self.rest[open.len() + inner.len() + close.len()..];
        Some(inner)
    }

    fn push(&mut self, atom: &PatternAtom) {
        match atom {
            Other(text) => self.out.push_str(text),
            // The flag `x` would drop it.
            Literal(character) if character.is_whitespace() => {
                let code = u32::from(*character);
                self.out.push_str(&format!(r"\x{{{code:X}}}"));
            }
            Literal(character) => {
                if regex_syntax::is_meta_character(*character) {
                    self.out.push('\\');
                }
                self.out.push(*character);
            }
        }
    }

    fn placeholder(&mut self, feature: &'static str) -> PatternAtom {
        self.unsupported.get_or_insert(feature);
        Literal('\u{FFFD}')
    }

    fn token(&mut self, character: char) -> Result<()> {
        match character {
            '\\' if self.eat("Q") => {
                while !self.eat(r"\E")
                    && let Some(quoted) = self.next()
                {
                    self.push(&Literal(quoted));
                }
            }
            '\\' => {
                let atom = self.escape(false)?;
                self.push(&atom);
            }
            '[' => self.class(0)?,
            '(' => self.group(),
            '{' if !self.is_at_count() => self.push(&Literal('{')),
            '^' | '$' if self.syntax == Xml => self.push(&Literal(character)),
            _ => self.out.push(character),
        }
        Ok(())
    }

    /// Whether the brace before the rest opens `{2}`, `{2,}` or `{2,3}`. Any other brace is an ordinary character.
    fn is_at_count(&self) -> bool {
        let is_inside = |character| matches!(character, '0'..='9' | ',' | ' ');
        let inner = self.enclosed("", is_inside, "}");
        let inner = inner.filter(|inner| self.syntax != Re2 || !inner.contains(' '));
        inner.is_some_and(|inner| {
            let (min, max) = inner.split_once(',').unwrap_or((inner, ""));
            !min.trim().is_empty() && !max.contains(',')
        })
    }

    fn group(&mut self) {
        let is_in_name = |character: char| character.is_alphanumeric() || "_$".contains(character);
        if ["?=", "?!", "?<=", "?<!"].iter().any(|open| self.eat(open)) {
            self.placeholder("look-around");
        } else if self.eat("?>") {
            self.placeholder("an atomic group");
        } else if self.take("?<", is_in_name, ">").is_none() {
            // The name of a group is dropped, because the dialects allow different ones.
            self.take("?P<", is_in_name, ">");
        }
        self.out.push('(');
    }

    /// Rewrites a class whose opening bracket has been read.
    fn class(&mut self, depth: usize) -> Result<()> {
        if depth > CLASS_DEPTH_MAX {
            return Err(Error::TooCostly);
        }
        let is_negated = self.eat("^");
        if self.syntax == Ecma && self.is_at_empty_class() && self.eat("]") {
            (self.out).push_str(if is_negated { "(?s:.)" } else { r"[^\d\D]" });
            return Ok(());
        }
        // XML Schema negates before it subtracts, so the negated part gets brackets of its own.
        let (open, close) = if self.syntax == Xml {
            ("[[", "]]")
        } else {
            ("[", "]")
        };
        self.out.push_str(open);
        self.out.extend(is_negated.then_some('^'));
        self.class_item(depth)?;
        while !self.eat("]") {
            if self.syntax == Xml && self.eat("-[") {
                self.out.push_str("]--[");
                self.class(depth + 1)?;
            } else {
                self.class_item(depth)?;
            }
        }
        self.out.push_str(close);
        Ok(())
    }

    /// In JavaScript `[]` and `[^]` are complete. Where that would leave a stray closing bracket, as in `[^]]`, the pattern
    /// was written for the other dialects, in which the first bracket is a member.
    fn is_at_empty_class(&self) -> bool {
        let Some(after) = self.rest.strip_prefix(']') else {
            return false;
        };
        let mut characters = after.chars();
        while let Some(character) = characters.next() {
            match character {
                '\\' => drop(characters.next()),
                '[' => return true,
                ']' => return false,
                _ => {}
            }
        }
        true
    }

    fn class_item(&mut self, depth: usize) -> Result<()> {
        let is_in_name = |character: char| character == '^' || character.is_ascii_alphabetic();
        let can_nest = matches!(self.syntax, Java | Xml);
        if self.syntax != Ecma
            && let Some(name) = self.take("[:", is_in_name, ":]")
        {
            self.out.extend(["[:", name, ":]"]);
        } else if can_nest && self.eat("[") {
            self.class(depth + 1)?;
        } else if self.syntax == Java && self.eat("&&") {
            self.out.push_str("&&");
        } else {
            let start = self.class_atom()?;
            self.push(&start);
            let is_last = self.rest.starts_with("-]") || (can_nest && self.rest.starts_with("-["));
            if !is_last && self.eat("-") {
                let end = self.class_atom()?;
                // Beside a class, as in `[\w-.]`, a hyphen is an ordinary character.
                let is_range = matches!((&start, &end), (Literal(_), Literal(_)));
                self.out.push_str(if is_range { "-" } else { r"\-" });
                self.push(&end);
            }
        }
        Ok(())
    }

    fn class_atom(&mut self) -> Result<PatternAtom> {
        match self.next() {
            Some('\\') => self.escape(true),
            Some(character) => Ok(Literal(character)),
            None => Err(invalid("unclosed character class")),
        }
    }

    /// Reads an escape sequence whose backslash has been read.
    fn escape(&mut self, is_in_class: bool) -> Result<PatternAtom> {
        let from_name = self.rest;
        let name = self.next();
        let name = name.ok_or_else(|| invalid("incomplete escape sequence"))?;
        let following = self.rest.chars().next().unwrap_or_default();
        Ok(match name {
            'i' if self.syntax == Xml => Other(format!("[{NAME_START}]")),
            'I' if self.syntax == Xml => Other(format!("[^{NAME_START}]")),
            'c' if self.syntax == Xml => Other(format!("[{NAME_REST}]")),
            'C' if self.syntax == Xml => Other(format!("[^{NAME_REST}]")),
            'd' | 'D' | 's' | 'S' | 'w' | 'W' => Other(format!(r"\{name}")),
            'A' | 'z' | 'b' | 'B' if !is_in_class => Other(format!(r"\{name}")),
            'Z' if !is_in_class && self.syntax != Re2 => Other(r"(?:\n?\z)".to_owned()),
            'h' if self.syntax != Re2 => Other(r"[\t\p{Zs}]".to_owned()),
            'p' | 'P' => self.property(name == 'P')?,
            'a' => Literal('\x07'),
            'b' => Literal('\x08'),
            't' => Literal('\t'),
            'n' => Literal('\n'),
            'v' => Literal('\x0B'),
            'f' => Literal('\x0C'),
            'r' => Literal('\r'),
            'c' if following.is_ascii_alphabetic() => {
                self.next();
                Literal(char::from(following as u8 % 32))
            }
            'x' | 'u' | 'U' if let Some(code) = self.code_point(name) => match char::from_u32(code)
            {
                Some(character) => Literal(character),
                None if code < 0xE000 => self.placeholder("half of a surrogate pair"),
                None => return Err(invalid("a code point is out of range")),
            },
            '0'..='7'
                if name == '0' || is_in_class || (self.syntax == Re2 && following.is_digit(8)) =>
            {
                self.rest = from_name;
                let code = (1..=3).rev().find_map(|count| self.digits(count, 8));
                Literal(code.and_then(char::from_u32).unwrap_or_default())
            }
            '1'..='9' if !is_in_class => self.placeholder("a back-reference"),
            'k' if following == '<' => self.placeholder("a back-reference"),
            // Java gives these a meaning, while JavaScript takes them for letters.
            'e' | 'G' | 'H' | 'R' | 'V' | 'X' => self.placeholder("this escape sequence"),
            _ if self.syntax == Ecma || !name.is_ascii_alphanumeric() => Literal(name),
            _ => return Err(invalid("unrecognized escape sequence")),
        })
    }

    /// Reads the name after `\p` or `\P`. RE2 also negates with `\p{^L}`.
    fn property(&mut self, mut is_negated: bool) -> Result<PatternAtom> {
        let mut name = match self.take("{", |character| character != '}', "}") {
            Some(name) => name.to_owned(),
            None => (self.next().filter(char::is_ascii_alphabetic))
                .ok_or_else(|| invalid("incomplete Unicode property"))?
                .to_string(),
        };
        if name.starts_with('^') {
            name.remove(0);
            is_negated = !is_negated;
        }
        let letter = if is_negated { 'P' } else { 'p' };
        Ok(Other(format!(r"\{letter}{{{name}}}")))
    }

    /// Reads the digits after `\x`, `\u` or `\U`, and joins a surrogate pair.
    fn code_point(&mut self, name: char) -> Option<u32> {
        if let Some(digits) = self.take("{", |character| character.is_ascii_hexdigit(), "}") {
            return Some(u32::from_str_radix(digits, 16).unwrap_or(u32::MAX));
        }
        let count = match name {
            'x' => 2,
            'u' => 4,
            _ => 8,
        };
        let high = self.digits(count, 16)?;
        let after_high = self.rest;
        if (0xD800..0xDC00).contains(&high)
            && self.eat(r"\u")
            && let Some(low @ 0xDC00..0xE000) = self.digits(4, 16)
        {
            return Some(0x10000 + ((high - 0xD800) << 10) + (low - 0xDC00));
        }
        self.rest = after_high;
        Some(high)
    }

    /// Reads a number of exactly so many digits.
    fn digits(&mut self, count: usize, radix: u32) -> Option<u32> {
        let (digits, rest) = self.rest.split_at_checked(count)?;
        let number = (digits.chars()).try_fold(0, |number, digit| {
            Some(number * radix + digit.to_digit(radix)?)
        })?;
        self.rest = rest;
        Some(number)
    }
}

fn invalid(reason: &str) -> Error {
    Error::Invalid(reason.to_owned())
}
