//! `ssl.principal.mapping.rules`: how the name in a client's certificate becomes a user's name.
//!
//! ```text
//! RULE:^CN=([^,]+),.*$/$1/L, DEFAULT
//! ```
//!
//! The first rule whose pattern matches the whole name counts. `L` and `U` make the result lower or upper case. `DEFAULT`
//! leaves the name as it is. A name that no rule matches has no principal, and its client is rejected.

use regex::Regex;

/// Maps the distinguished name of a certificate to a user name by an ordered list of rules.
#[derive(Clone, Debug)]
pub struct PrincipalMapper(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Replace {
        pattern: Regex,
        replacement: String,
        case: Option<Case>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Case {
    Lower,
    Upper,
}

/// Why rules cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MappingError {
    /// Neither `DEFAULT` nor `RULE:pattern/replacement/`.
    #[error(
        "{0:?} is not a valid rule: write DEFAULT or RULE:pattern/replacement/, optionally \
         followed by L or U"
    )]
    NoRule(String),
    /// The pattern is not a regular expression, or one that is not supported.
    #[error(
        "{0:?} is not a supported regular expression: lookahead, lookbehind and backreferences \
         are not supported"
    )]
    Pattern(String),
}

impl PrincipalMapper {
    /// Reads the rules, with commas between them.
    ///
    /// # Errors
    /// See [`MappingError`].
    pub fn parse(text: &str) -> Result<Self, MappingError> {
        let (mut rules, mut rest) = (Vec::new(), text.trim_start());
        while !rest.is_empty() {
            let (rule, after) = Rule::parse(rest)?;
            rules.push(rule);
            let after = after.trim_start();
            rest = match after.strip_prefix(',') {
                Some(next) => next.trim_start(),
                None if after.is_empty() => after,
                None => return Err(MappingError::NoRule(after.to_owned())),
            };
        }
        Ok(Self(rules))
    }

    /// The user's name; `None` if no rule matches.
    #[must_use]
    pub fn apply(&self, name: &str) -> Option<String> {
        self.0.iter().find_map(|rule| rule.apply(name))
    }
}

impl Rule {
    /// Reads the first rule. Returns what follows it.
    fn parse(text: &str) -> Result<(Self, &str), MappingError> {
        if let Some(rest) = text.strip_prefix("DEFAULT") {
            return Ok((Self::Default, rest));
        }
        let none = || MappingError::NoRule(text.to_owned());
        let rest = text.strip_prefix("RULE:").ok_or_else(none)?;
        let (pattern, rest) = upto_slash(rest).ok_or_else(none)?;
        let (replacement, rest) = upto_slash(rest).ok_or_else(none)?;
        let (case, rest) = match rest.as_bytes().first() {
            Some(b'L') => (Some(Case::Lower), &rest[1..]),
            Some(b'U') => (Some(Case::Upper), &rest[1..]),
            _ => (None, rest),
        };
        // It has to match the whole name.
        let whole = Regex::new(&format!("^(?:{pattern})$"));
        let whole = whole.map_err(|_error| MappingError::Pattern(pattern.to_owned()))?;
        let rule = Self::Replace {
            pattern: whole,
            replacement: groups_in_braces(replacement),
            case,
        };
        Ok((rule, rest))
    }

    fn apply(&self, name: &str) -> Option<String> {
        match self {
            Self::Default => Some(name.to_owned()),
            Self::Replace {
                pattern,
                replacement,
                case,
            } => {
                let groups = pattern.captures(name)?;
                let mut mapped = String::new();
                groups.expand(replacement, &mut mapped);
                Some(match case {
                    None => mapped,
                    Some(Case::Lower) => mapped.to_lowercase(),
                    Some(Case::Upper) => mapped.to_uppercase(),
                })
            }
        }
    }
}

/// Splits at the first slash without a backslash before it.
fn upto_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    for (at, character) in text.char_indices() {
        match character {
            '/' if !is_escaped => return Some((&text[..at], &text[at + 1..])),
            _ => is_escaped = character == '\\' && !is_escaped,
        }
    }
    None
}

/// Java reads `$1st` as group 1 and `st`, this language's library as a group called `1st`.
fn groups_in_braces(replacement: &str) -> String {
    let (mut text, mut characters) = (String::new(), replacement.chars().peekable());
    while let Some(character) = characters.next() {
        match (character, characters.peek().copied()) {
            ('$', Some(digit @ '0'..='9')) => {
                characters.next();
                text.extend(['$', '{', digit, '}']);
            }
            ('\\', Some(escaped)) => {
                characters.next();
                text.push_str(if escaped == '$' { "$$" } else { "" });
                text.extend(Some(escaped).filter(|it| *it != '$'));
            }
            _ => text.push(character),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(rules: &str, name: &str) -> String {
        let mapped = PrincipalMapper::parse(rules).expect(rules).apply(name);
        mapped.unwrap_or_else(|| "rejected".to_owned())
    }

    #[test]
    fn the_first_rule_that_matches_the_whole_name_counts() {
        let rules = "RULE:^CN=([^,]+),OU=ServiceUsers.*$/$1/, RULE:^CN=(.*?),OU=(.*?),.*$/$1@$2/L,\
                     RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1x/U,DEFAULT";
        assert_eq!(map(rules, "CN=kafka-1,OU=ServiceUsers,O=x"), "kafka-1");
        assert_eq!(map(rules, "CN=Ana,OU=School,O=x"), "ana@school");
        assert_eq!(map(rules, "O=x,CN=bob"), "BOBX");
        assert_eq!(map(rules, "O=x"), "O=x");
        assert_eq!(map("RULE:^CN=a$/b/", "CN=ab"), "rejected");
        assert_eq!(map(r"RULE:^CN=a\/b$/\$1\/c/", "CN=a/b"), "$1/c");
    }

    #[test]
    fn what_is_no_rule_is_named() {
        for wrong in [
            "RULE:a/b",
            "rule:a/b/",
            "DEFAULT DEFAULT",
            "RULE:a/b/X",
            ",DEFAULT",
        ] {
            let error = PrincipalMapper::parse(wrong).expect_err(wrong);
            assert!(matches!(error, MappingError::NoRule(_)), "{wrong}: {error}");
        }
        assert!(matches!(
            PrincipalMapper::parse("RULE:(/b/"),
            Err(MappingError::Pattern(_))
        ));
    }
}
