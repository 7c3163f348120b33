//! Lists of regular expressions that choose topics, groups and keys.

use regex::Regex;

/// Regular expressions with commas between them, each of which has to match a whole name.
#[derive(Clone, Debug, Default)]
pub struct NamePatterns(Option<Regex>);

impl NamePatterns {
    /// Compiles the list. An empty one matches nothing.
    ///
    /// # Errors
    /// What is wrong with an expression.
    pub fn parse(list: &str) -> Result<Self, String> {
        // With quotes or a comment in it, the list would match nothing without a word.
        if let Some(mistake) = config::server::likely_mistake(list) {
            return Err(mistake.to_string());
        }
        let items: Vec<&str> = config::items(list).filter(|it| !it.is_empty()).collect();
        if items.is_empty() {
            return Ok(Self(None));
        }
        Self::any_of(&items.join("|"))
    }

    fn any_of(alternatives: &str) -> Result<Self, String> {
        let compiled = Regex::new(&format!("^(?s:{alternatives})$"));
        compiled.map(|it| Self(Some(it))).map_err(|error| {
            let text = error.to_string();
            let reason = text.lines().last().unwrap_or_default();
            let reason = reason.trim_start_matches("error: ");
            format!("invalid regular expression: {reason}; use `.*` to match all names")
        })
    }

    /// These patterns, and one that matches exactly this name.
    pub(super) fn with_name(&self, name: &str) -> Result<Self, String> {
        let name = regex::escape(name);
        let alternatives = self.0.iter().map(Regex::as_str).chain([name.as_str()]);
        Self::any_of(&alternatives.collect::<Vec<_>>().join("|"))
    }

    /// The names that match, if no pattern has a character with a special meaning.
    pub(crate) fn plain_names(&self) -> Option<Vec<String>> {
        let text = self.0.as_ref()?.as_str();
        let alternatives = text.strip_prefix("^(?s:")?.strip_suffix(")$")?;
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_-|".contains(&byte);
        (alternatives.bytes().all(is_plain))
            .then(|| alternatives.split('|').map(str::to_owned).collect())
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        self.0.as_ref().is_some_and(|regex| regex.is_match(name))
    }
}

impl PartialEq for NamePatterns {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_ref().map(Regex::as_str) == other.0.as_ref().map(Regex::as_str)
    }
}

/// Names that match one list and not the other.
#[derive(Clone, Debug, PartialEq)]
pub struct NameFilter {
    /// The names to include.
    pub included: NamePatterns,
    /// The names to exclude, even if they match `included`.
    pub excluded: NamePatterns,
}

impl NameFilter {
    /// Every name.
    #[must_use]
    pub fn all() -> Self {
        Self {
            included: NamePatterns::parse(".*").unwrap_or_default(),
            excluded: NamePatterns::default(),
        }
    }

    /// Exactly these names, whatever characters they have.
    ///
    /// # Errors
    /// They are too many for one regular expression.
    pub fn of_names(names: &[String]) -> Result<Self, String> {
        let escaped: Vec<String> = names.iter().map(|name| regex::escape(name)).collect();
        Ok(Self {
            included: NamePatterns::any_of(&escaped.join("|"))?,
            excluded: NamePatterns::default(),
        })
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.included.matches(name) && !self.excluded.matches(name)
    }

    /// As [`Self::has`], but the group with the progress of `kcli group redrive` goes with its share group.
    pub(crate) fn has_group(&self, name: &str) -> bool {
        let owner = name.strip_suffix(crate::dead_letters::REDRIVE_GROUP_SUFFIX);
        self.has(name)
            || (owner.is_some_and(|owner| self.has(owner)) && !self.excluded.matches(name))
    }
}
