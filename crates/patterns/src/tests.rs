use proptest::prelude::*;
use regex_automata::meta::Regex;

use super::PatternSyntax::{Ecma, Java, Re2, Xml};
use super::*;

fn compile(text: &str, syntax: PatternSyntax) -> Result<CompiledPattern> {
    CompiledPattern::compile(text, syntax, &mut PatternBudget::for_request())
}

fn matches(pattern: &CompiledPattern, text: &str) -> Result<bool> {
    pattern.is_match(text, &mut PatternBudget::for_request())
}

/// Each row is a pattern, a text that matches, and a text that does not.
#[track_caller]
fn assert_rows(syntax: PatternSyntax, rows: &[(&str, &str, &str)]) {
    for (text, matching, other) in rows {
        let pattern = compile(text, syntax).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(matches(&pattern, matching), Ok(true), "{text}");
        assert_eq!(matches(&pattern, other), Ok(false), "{text}");
    }
}

/// Letters `a` and `b` without a short period, which drive a DFA through many states.
fn irregular(length: u32) -> String {
    let letter = |index: u32| ['a', 'b'][(index.pow(2).count_ones() % 2) as usize];
    (0..length).map(letter).collect()
}

#[test]
fn re2_patterns_match_whole_names() {
    assert_rows(
        Re2,
        &[
            ("foo.*", "foobar", "afoo"),
            ("a|bc", "bc", "ac"),
            ("(?i)FOO", "foo", "fo"),
            ("(?i:a)b", "Ab", "AB"),
            (r"\w+ñ?[ñ-]\d", "a_b-1", "ñ-1"),
            (r"\p{L}+", "añoλ", "a1"),
            (r"\p{^L}\PN\p{Greek}", "1aλ", "aaλ"),
            (r"(?i)\pL[\s\S]ÑÖ.", "aéñöñ", "aéñö"),
            (r"\x{4a}\x4b\114", "JKL", "JK"),
            (r"\Qa.b\E.*", "a.bc", "axbc"),
            (r"\Qa.b", "a.b", "axb"),
            (r"a\.b\\?", "a.b", "axb"),
            ("fo{2}{x}{", "foo{x}{", "fo"),
            ("[a&&b][[a]", "&[", "&b"),
            ("[]a]+[^]]x{1,2}", "]abxx", "]]x"),
            ("[[:alpha:]~]+[[:^digit:]]", "a~-", "a1"),
            (r"[\w-.]+[+--]", "a-.,", "a/,"),
            (r"(?P<first>a)\b.(?<second>b)", "a-b", "aab"),
            ("(?x) a \\  b # comment", "a b", "ab"),
        ],
    );
}

#[test]
fn java_patterns_nest_classes_and_know_posix_names() {
    assert_rows(
        Java,
        &[
            ("[a-z&&[^b]]+", "ac", "ab"),
            ("[a[0-9]]+", "a1", "["),
            (r"\p{Alnum}\p{XDigit}\p{InGreek}\h", "zfλ ", "zgλ "),
        ],
    );
}

#[test]
fn javascript_patterns_keep_their_meaning() {
    assert_rows(
        Ecma,
        &[
            ("b", "abc", "ac"),
            (r"^\w+\d$", "a1", "ñ1"),
            (r"^[[\d]+$", "[1", "]"),
            ("^{[a-z]+}$", "{a}", "a"),
            ("^a{,2}$", "a{,2}", "a"),
            ("^[^]{3}$", "a\nñ", "ab"),
            ("a[]|b", "b", "a"),
            (r"^\[[^]]*\]$", "[ab]", "[a]b]"),
            (r"^[\s-.]+$", " -.\u{feff}", ","),
            (r"^[a-\d]+$", "a-1", "b"),
            ("^[a&&~~-]+$", "&~-", "b"),
            (r"^\/\-\_\ \<\é\y$", "/-_ <éy", "/"),
            (r"^\cJ\0[\b]\u0041\u{42}\x43$", "\n\0\x08ABC", "ABC"),
            (r"^[\uD83D\uDE00-\uD83D\uDE4F]$", "😀", "a"),
            (r"^(?<$id>.)$", "😀", "\r"),
            (r"\bb\b", "ñb", "ab"),
            (r"(?m)^b$", "a\nb\nc", "ab"),
            (r"^\p{Script=Greek}\p{Zl}$", "λ\u{2028}", "a\u{2028}"),
        ],
    );
}

#[test]
fn xml_patterns_keep_their_meaning() {
    assert_rows(
        Xml,
        &[
            ("b", "b", "abc"),
            (r"\w+", "año", "a!"),
            (r"^$\d", "^$٣", "5"),
            ("[a-z-[aeiou]]+", "xyz", "xa"),
            ("[^a-z-[0-9]]", "A", "1"),
            ("[a-z-[a-y-[c]]]+", "cz", "b"),
            (r"[\i-[:]][\c-[:]]*", "a-1", "a:b"),
            (r"\p{IsBasicLatin}{2}", "a!", "añ"),
            (r"[\p{IsLatin-1Supplement}\p{IsGreek}]+", "ñλ", "a"),
            (r"\P{IsBasicLatin}\P{Cs}", "ña", "aa"),
        ],
    );
}

#[test]
fn long_repetitions_of_large_classes_are_checked() {
    let letters = |count| "ñ".repeat(count);
    for (syntax, text, longest) in [
        (Ecma, r"^[\p{L} ]{1,50}$", 50),
        (Ecma, r"^[\p{L}\p{N} ]{1,255}$", 255),
        (Ecma, "^.{1,4000}$", 4000),
        (Ecma, r"^([\s\S]{1,100000})$", 100_000),
        (Ecma, r"^\p{L}[\p{L}\p{M} '-]{0,3999}$", 4000),
        (Xml, r"\w{1,50}", 50),
        (Xml, r"\w{1,500}(@\w{1,500})?|\d{1,500}", 500),
    ] {
        assert_rows(syntax, &[(text, &letters(longest), &letters(longest + 1))]);
        assert_rows(syntax, &[(text, "ñ", "")]);
    }
}

#[test]
fn a_pattern_may_tell_more_characters_apart_than_a_byte_has_values() {
    let words = ('一'..).take(600).map(|first| format!("{first}市"));
    let text = words.collect::<Vec<_>>().join("|");
    assert_rows(Xml, &[(&text, "丁市", "市丁")]);
}

#[test]
fn mistakes_are_told_from_unsupported_features() {
    for syntax in [Re2, Java, Ecma, Xml] {
        for text in [
            "(",
            "[",
            "[a-",
            "a)(b",
            "*a",
            r"\",
            "a{2,1}",
            "[z-a]",
            "(?=a",
            r"\p{L",
            r"\p{No}\p{Nope}",
        ] {
            let error = compile(text, syntax).err();
            assert!(matches!(error, Some(Error::Invalid(_))), "{text}");
        }
        for text in [
            "(?=a)",
            "(?<!a)b",
            "(?>a)",
            r"(a)\1",
            r"(?<n>a)\k<n>",
            r"\uD800",
            r"\p{IsNew}",
        ] {
            let error = compile(text, syntax).err();
            assert!(matches!(error, Some(Error::Unsupported(_))), "{text}");
        }
    }
}

#[test]
fn costly_patterns_are_rejected_before_they_are_built() {
    let distinct = |class: &str| {
        let classes = ('一'..).take(1500).map(|own| format!("[{class}{own}]"));
        classes.collect::<String>()
    };
    for text in [
        r"\w".repeat(50_000),
        "((a{100}){100}){100}".to_owned(),
        "(((){4000000000}){4000000000}){4000000000}".to_owned(),
        format!("{}a{}", "(".repeat(5000), ")".repeat(5000)),
        "[".repeat(5000),
        distinct(r"\pL"),
        distinct(r"\p{age=15.0}"),
        format!("(?i){}", distinct(r"\x00-\x{10FFFF}")),
    ] {
        assert_eq!(compile(&text, Java).err(), Some(Error::TooCostly));
    }
}

#[test]
fn repeated_classes_and_long_lists_of_names_fit_a_request() {
    let folded = format!(r"(?i)\pL{}", r"[\s\S]".repeat(600));
    assert_rows(Re2, &[(&folded, &"a".repeat(601), "a")]);
    let names = (0..1560).map(|number| format!("shop.orders.v1.{number:05}"));
    let list = names.collect::<Vec<_>>().join("|");
    assert_rows(Re2, &[(&list, "shop.orders.v1.01559", "shop")]);
}

#[test]
fn known_transitions_cost_a_step_for_eight_bytes() {
    let pattern = compile(r"^\S.{1,1000}$", Ecma).unwrap();
    let text = "a".repeat(800);
    assert_eq!(matches(&pattern, &text), Ok(true));
    let mut budget = PatternBudget::new(102);
    assert_eq!(pattern.is_match(&text, &mut budget), Ok(true));
    assert_eq!(pattern.is_match(&text, &mut budget), Err(Error::TooCostly));
}

#[test]
fn matching_stops_when_the_dfa_keeps_building_states() {
    let pattern = compile(".*a.{200}", Re2).unwrap();
    let stopped = pattern.is_match(&irregular(5000), &mut PatternBudget::new(20_000));
    assert_eq!(stopped, Err(Error::TooCostly));
    // The cache is cleared many times on the way.
    for length in 1000..1010 {
        let text = irregular(length);
        let expected = text.as_bytes()[text.len() - 201] == b'a';
        assert_eq!(matches(&pattern, &text), Ok(expected));
    }
}

#[test]
fn a_predicate_serves_any_number_of_names_or_fails_for_good() {
    let ordinary = NamePredicate::new(&compile(".*eu.*|.*us.*", Java).unwrap());
    let name = "us".repeat(120);
    assert!((0..20_000).all(|_| ordinary.matches(&name)));
    assert_eq!(ordinary.check(), Ok(()));

    let costly = NamePredicate::new(&compile("x|.*a.{200}", Java).unwrap());
    assert!(costly.matches("x"));
    costly.matches(&irregular(50_000));
    assert!(!costly.matches("x"));
    assert_eq!(costly.check(), Err(Error::TooCostly));
}

#[test]
fn a_predicate_serves_repeated_passes_with_a_long_list_of_names() {
    let name = |index: u32| format!("{:08x}.orders.v1", index.wrapping_mul(0x9e37_79b9));
    let names: Vec<String> = (0..5000).map(name).collect();
    let predicate = NamePredicate::new(&compile(&names[..1500].join("|"), Java).unwrap());
    for _pass in 0..10 {
        let matching = names.iter().filter(|name| predicate.matches(name));
        assert_eq!(matching.count(), 1500);
    }
}

/// Patterns that mean the same here and in `regex-automata`.
fn common_pattern() -> impl Strategy<Value = String> {
    let atoms = r"a b K ñ Λ . [a-ñ] [^bλ] \p{Lu} \P{Greek} [\pL&&[^ñ]] (?i:k) (?i:[^Ñ]) (?i:[α-ω]) ^ $ (?m:^) (?-u:\b)";
    let atom = prop::sample::select(atoms.split(' ').collect::<Vec<_>>());
    let counts = || prop::sample::select(vec!["?", "*", "+", "{2}", "{0,2}", "{2,}"]);
    atom.prop_map(str::to_owned)
        .prop_recursive(4, 12, 2, move |inner| {
            prop_oneof![
                (inner.clone(), inner.clone()).prop_map(|(left, right)| left + &right),
                (inner.clone(), inner.clone())
                    .prop_map(|(left, right)| format!("({left}|{right})")),
                (inner, counts()).prop_map(|(inner, count)| format!("({inner}){count}")),
            ]
        })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn symbols_match_what_characters_match(
        text in common_pattern(),
        samples in prop::collection::vec("[abkK\u{212a}ñÑλΛς1\n😀]{0,4}", 40),
    ) {
        let pattern = compile(&text, Java).unwrap();
        let oracle = Regex::new(&format!("^(?:{text})$")).unwrap();
        for sample in samples {
            prop_assert_eq!(matches(&pattern, &sample), Ok(oracle.is_match(&sample)), "{:?}", sample);
        }
    }

    #[test]
    fn no_text_causes_a_panic(text in r"[\[\]\\(){}^$|*?<>:&,a-cpuxQE018ñ -]{0,12}") {
        for syntax in [Re2, Java, Ecma, Xml] {
            if let Ok(pattern) = compile(&text, syntax) {
                prop_assert!(matches(&pattern, &text).is_ok());
            }
        }
    }
}
