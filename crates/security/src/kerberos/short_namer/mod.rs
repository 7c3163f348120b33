//! `sasl.kerberos.principal.to.local.rules`: how a Kerberos principal becomes a user's name.
//!
//! ```text
//! RULE:[2:$1@$0](.*@PARTNER[.]COM)s/@.*/-partner/L, DEFAULT
//! ```

use regex::{Captures, Regex};

/// Maps principals by the first rule that applies.
#[derive(Clone, Debug)]
pub struct KerberosShortNamer(Vec<Option<MappingRule>>);

/// Any rule but `DEFAULT`.
#[derive(Clone, Debug)]
struct MappingRule {
    component_count: usize,
    /// `$0` is the realm, and `$1` and `$2` are the components.
    format: String,
    /// Must match the whole formatted name.
    filter: Option<Regex>,
    substitution: Option<Substitution>,
    change_case: fn(&str) -> String,
}

#[derive(Clone, Debug)]
struct Substitution {
    pattern: Regex,
    replacement: String,
    is_global: bool,
}

impl KerberosShortNamer {
    /// Reads the rules, which are separated by commas.
    ///
    /// # Errors
    /// Quotes the invalid rule.
    pub fn parse(text: &str) -> Result<Self, String> {
        let rules = text.split(',').map(str::trim).map(|rule| {
            if rule == "DEFAULT" {
                return Ok(None);
            }
            MappingRule::parse(rule).map(Some).ok_or_else(|| {
                format!(
                    "{rule:?} is not a valid rule, or its pattern has lookaround or a backreference"
                )
            })
        });
        rules.collect::<Result<_, _>>().map(Self)
    }

    /// Whether one of the rules is `DEFAULT`, which maps nobody without a default realm.
    #[must_use]
    pub fn has_default(&self) -> bool {
        self.0.iter().any(Option::is_none)
    }

    /// The user's name. `None` if no rule applies, or if the first that does fails or leaves a `/` or `@`.
    #[must_use]
    pub fn short_name(&self, principal: &str, default_realm: &str) -> Option<String> {
        let (name, realm) = principal.split_once('@')?;
        let parts = Vec::from_iter(std::iter::once(realm).chain(name.split('/')));
        if parts.len() > 3 || realm.contains(['/', '@']) {
            return None;
        }
        for rule in &self.0 {
            let rule = match rule {
                None if realm == default_realm => return Some(parts[1].to_owned()),
                Some(rule) if rule.component_count == parts.len() - 1 => rule,
                _ => continue,
            };
            let mut name = rule.formatted(&parts)?;
            if rule
                .filter
                .as_ref()
                .is_none_or(|filter| filter.is_match(&name))
            {
                if let Some(substitution) = &rule.substitution {
                    name = substitution.apply(&name)?;
                }
                return (!name.contains(['/', '@'])).then(|| (rule.change_case)(&name));
            }
        }
        None
    }
}

impl MappingRule {
    fn parse(text: &str) -> Option<Self> {
        let (count, rest) = split_digits(text.strip_prefix("RULE:[")?);
        let (format, mut rest) = rest.strip_prefix(':')?.split_once(']')?;
        let (mut filter, mut substitution) = (None, None);
        if let Some(opened) = rest.strip_prefix('(') {
            let (pattern, after) = opened.split_once(')')?;
            filter = Some(Regex::new(&format!("^(?:{})$", from_java(pattern))).ok()?);
            rest = after;
        }
        if let Some(opened) = rest.strip_prefix("s/") {
            let (pattern, after) = opened.split_once('/')?;
            let (replacement, flags) = after.split_once('/')?;
            substitution = Some(Substitution {
                pattern: Regex::new(&from_java(pattern)).ok()?,
                replacement: replacement.to_owned(),
                is_global: flags.starts_with('g'),
            });
            rest = flags.strip_prefix('g').unwrap_or(flags);
        }
        Some(Self {
            component_count: count.parse().ok()?,
            format: format.to_owned(),
            filter,
            substitution,
            change_case: match rest.strip_prefix('/').unwrap_or(rest) {
                "" => str::to_owned,
                "L" => str::to_lowercase,
                "U" => str::to_uppercase,
                _ => return None,
            },
        })
    }

    /// `None` if the format names a component that does not exist.
    fn formatted(&self, parts: &[&str]) -> Option<String> {
        let mut pieces = self.format.split('$');
        let mut name = pieces.next()?.to_owned();
        for (index, rest) in pieces.map(split_digits) {
            name.extend([parts.get(index.parse::<usize>().ok()?)?, rest]);
        }
        Some(name)
    }
}

impl Substitution {
    /// Unlike `Regex::replace_all`, Java also replaces an empty match right after another match.
    fn apply(&self, name: &str) -> Option<String> {
        let (mut result, mut copied, mut from) = (String::new(), 0, 0);
        while from <= name.len()
            && let Some(groups) = self.pattern.captures_at(name, from)
        {
            let found = groups.get(0)?;
            result.push_str(&name[copied..found.start()]);
            self.expand(&groups, &mut result)?;
            copied = found.end();
            from = copied + usize::from(found.is_empty());
            if !self.is_global {
                break;
            }
        }
        Some(result + &name[copied..])
    }

    /// `None` if the replacement names a group that does not exist.
    fn expand(&self, groups: &Captures<'_>, result: &mut String) -> Option<()> {
        let mut characters = self.replacement.chars();
        while let Some(character) = characters.next() {
            match character {
                '\\' => result.push(characters.next()?),
                '$' => {
                    let (index, rest) = self.group_reference(characters.as_str())?;
                    result.extend(groups.get(index).map(|group| group.as_str()));
                    characters = rest.chars();
                }
                _ => result.push(character),
            }
        }
        Some(())
    }

    /// The group that `{name}` or the longest valid number refers to, and the text after it.
    fn group_reference<'t>(&self, text: &'t str) -> Option<(usize, &'t str)> {
        if let Some(opened) = text.strip_prefix('{') {
            let (name, rest) = opened.split_once('}')?;
            let mut names = self.pattern.capture_names();
            return Some((names.position(|other| other == Some(name))?, rest));
        }
        (1..=split_digits(text).0.len()).rev().find_map(|length| {
            let index = text[..length].parse().ok()?;
            (index < self.pattern.captures_len()).then(|| (index, &text[length..]))
        })
    }
}

fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Java's patterns can quote with `\Q` and `\E`, and their predefined classes have only ASCII.
fn from_java(mut rest: &str) -> String {
    let mut pattern = String::new();
    while let Some((before, escaped)) = rest.split_once('\\') {
        pattern.push_str(before);
        let mut characters = escaped.chars();
        let letter = characters.next();
        rest = characters.as_str();
        match letter {
            Some('Q') => {
                let (quoted, after) = rest.split_once("\\E").unwrap_or((rest, ""));
                pattern.push_str(&regex::escape(quoted));
                rest = after;
            }
            Some('d') => pattern.push_str("[[:digit:]]"),
            Some('D') => pattern.push_str("[[:^digit:]]"),
            Some('s') => pattern.push_str("[[:space:]]"),
            Some('S') => pattern.push_str("[[:^space:]]"),
            Some('w') => pattern.push_str("[[:word:]]"),
            Some('W') => pattern.push_str("[[:^word:]]"),
            other => pattern.extend(std::iter::once('\\').chain(other)),
        }
    }
    pattern + rest
}

#[cfg(test)]
mod tests;
