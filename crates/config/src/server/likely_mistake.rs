//! Detects quotes and comments in values. Java's properties files support neither, so both become part of the value. A
//! number is then refused, but a folder or a rack silently gets another name.

/// Which mistake the value seems to contain, and its remedy.
#[must_use]
pub fn likely_mistake(text: &str) -> Option<&'static str> {
    let is_remark = |(at, _): (usize, &str)| text[..at].ends_with([' ', '\t']);
    if text.trim_start().starts_with(['"', '\'']) {
        Some("the quotes are part of the value; remove them")
    } else if text.match_indices('#').any(is_remark) {
        Some("the text after # is part of the value; put comments on a separate line")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;
    use crate::server::{ServerConfig, StartupContext, StartupProblems};

    fn start(line: &str) -> Result<ServerConfig, StartupProblems> {
        let text = format!("listeners=PLAINTEXT://localhost:1\nlog.dirs=/d\n{line}\n");
        let context = StartupContext {
            host_name: "box.example".to_owned(),
            has_file: true,
        };
        let properties = Properties::parse(&text).expect("a properties file");
        ServerConfig::new(properties, &context)
    }

    #[test]
    fn a_start_warns_about_quotes_and_comments() {
        for line in [
            "log.dirs=\"/d\"",
            "broker.rack=a # here",
            "metadata.log.dir='/m'",
        ] {
            let config = start(line).expect("starts as it always did");
            let warnings: Vec<String> = config.warnings.iter().map(ToString::to_string).collect();
            let found = warnings
                .iter()
                .filter(|it| it.contains("part of the value"));
            assert_eq!(found.count(), 1, "{warnings:?}");
        }
        // Keys without effect are not checked.
        assert_eq!(
            start("metric.reporters=\"a\"").expect("starts").warnings,
            []
        );
        let error = start("num.partitions=3 # three").expect_err("no number");
        let text = error.to_string();
        assert!(text.contains("put comments on a separate line"), "{text}");
    }

    #[test]
    fn a_refusal_names_the_variable_that_the_value_comes_from() {
        let mut properties = Properties::new();
        properties.set_environment([("KAFKA_NODE_ID", "1 # one")]);
        let context = StartupContext {
            host_name: "box.example".to_owned(),
            has_file: false,
        };
        let error = ServerConfig::new(properties, &context).expect_err("no number");
        let text = error.to_string();
        assert!(
            text.contains("(set by KAFKA_NODE_ID); the text after #"),
            "{text}"
        );
    }

    #[test]
    fn a_key_of_an_unknown_listener_has_no_effect() {
        let config = start("").expect("starts");
        let why =
            |listener| config.why_ignored(&format!("listener.name.{listener}.max.connections"));
        assert_eq!(why("plaintext"), None);
        assert!(why("PLAINTEXT").is_some_and(|why| why.contains("lower case")));
        assert!(why("external").is_some_and(|why| why.contains("with that name")));
    }

    #[test]
    fn quotes_and_remarks_are_noticed() {
        for text in ["\"/data\"", " '/data'", "/data # disk one", "3\t#three"] {
            assert!(likely_mistake(text).is_some(), "{text}");
        }
        for text in ["", "/data", "/data#1", "it's", "#1", "a b"] {
            assert_eq!(likely_mistake(text), None, "{text}");
        }
    }
}
