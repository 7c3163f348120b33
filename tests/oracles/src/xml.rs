//! XML: the syntax against roxmltree, and content models against the equivalent regular expressions.

use fastrand::Rng;
use schemas::{ParsedSchema, SchemaFormat};

use crate::{Agreements, Outcome, check, is_refused_for, pick};

/// roxmltree keeps a carriage return that comes right before a reference, although XML says to normalise it.
const TEXTS: [&str; 10] = [
    "x", " ", "\r\n", "\rx", "\t", "&amp;", "&#13;", "&#xF1;", "ñ", ">",
];
const MARKUP: [&str; 4] = [
    "<![CDATA[<&\r\n]]>",
    "<![CDATA[]]>",
    "<!-- c -->",
    "<?p i?>",
];
const FAULTS: [&str; 14] = [
    "<",
    "&",
    "]]>",
    "&b;",
    "&#1;",
    "\u{1}",
    "</a>",
    "<a>",
    "'",
    "=",
    "--",
    ":",
    " ",
    "<!DOCTYPE r>",
];
/// The last is only for attributes, because roxmltree does not know its prefix on elements.
const NAMES: [&str; 5] = ["a", "b", "p:a", "q:a", "xml:a"];
const DECLARATIONS: [&str; 5] = [
    "xmlns='u'",
    "xmlns=''",
    "xmlns:p='u'",
    "xmlns:q='u'",
    "xmlns:q='v'",
];

fn random_text(rng: &mut Rng) -> String {
    (0..rng.usize(..4)).map(|_| pick(rng, &TEXTS)).collect()
}

fn random_content(rng: &mut Rng, depth: u8) -> String {
    let part = |rng: &mut Rng| match rng.u8(..4) {
        0 => pick(rng, &MARKUP).to_owned(),
        1..=2 if depth > 0 => {
            let (name, mut attributes) = (pick(rng, &NAMES[..4]), String::new());
            for _ in 0..rng.usize(..3) {
                let plain = format!("{}='{}'", pick(rng, &NAMES), random_text(rng));
                attributes += &format!(
                    " {}",
                    if rng.bool() {
                        &plain
                    } else {
                        pick(rng, &DECLARATIONS)
                    }
                );
            }
            match random_content(rng, depth - 1) {
                content if content.is_empty() => format!("<{name}{attributes}/>"),
                content => format!("<{name}{attributes}>{content}</{name}>"),
            }
        }
        _ => random_text(rng),
    };
    (0..rng.usize(..4)).map(|_| part(rng)).collect()
}

fn schema(element: &str) -> ParsedSchema {
    let text =
        format!("<xs:schema xmlns:xs='http://www.w3.org/2001/XMLSchema'>{element}</xs:schema>");
    ParsedSchema::parse(SchemaFormat::Xml, &text, &[]).expect("a valid schema")
}

pub(crate) fn compare_syntax(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let prolog = pick(
        rng,
        &[
            "",
            "\u{feff}",
            "<?xml version='1.0' encoding='UTF-8'?>\n",
            "<!---->",
        ],
    );
    let mut text = format!("{prolog}<r xmlns:p='w'>{}</r>\n", random_content(rng, 2));
    if rng.bool() {
        // roxmltree does not check the values in an XML declaration.
        text.insert_str(
            text.floor_char_boundary(rng.usize(prolog.len()..=text.len())),
            pick(rng, &FAULTS),
        );
    }
    let checked = check(&schema("<xs:element name='r'/>"), text.as_bytes());
    let theirs = roxmltree::Document::parse(&text);
    let is_valid = theirs
        .as_ref()
        .is_ok_and(|document| document.root_element().has_tag_name("r"));
    // roxmltree takes `<?p<?>`, although XML requires a space after the target.
    if is_refused_for(&checked, "the target of a processing instruction") {
        return Ok(());
    }
    agreements.compare(checked.is_ok(), is_valid, || {
        format!("{text:?}: {checked:?}, {:?}", theirs.as_ref().err())
    })?;

    // `fixed` makes the check compare the text that it has read.
    let text = format!("<r a='{}'>{}</r>", random_text(rng), random_content(rng, 0));
    let document =
        roxmltree::Document::parse(&text).map_err(|error| format!("{text:?}: {error}"))?;
    let root = document.root_element();
    let escaped = |text: &str| {
        String::from_iter(
            text.chars()
                .map(|character| format!("&#{};", u32::from(character))),
        )
    };
    let content: String = root
        .children()
        .filter(|node| node.is_text())
        .filter_map(|node| node.text())
        .collect();
    let fixed = schema(&format!(
        "<xs:element name='r' fixed='{}'><xs:complexType><xs:simpleContent><xs:extension base='xs:string'>
        <xs:attribute name='a' fixed='{}'/></xs:extension></xs:simpleContent></xs:complexType></xs:element>",
        escaped(&content),
        escaped(root.attribute("a").unwrap_or_default()),
    ));
    check(&fixed, text.as_bytes())
        .map_err(|error| format!("{text:?} is not read as {content:?}: {error}"))
}

/// A particle, and a regular expression for the one-letter names of its elements.
fn random_particle(rng: &mut Rng, depth: u8) -> (String, String) {
    let (min, max) = pick(
        rng,
        &[
            (1, "1"),
            (1, "1"),
            (0, "1"),
            (0, "1"),
            (2, "3"),
            (0, ""),
            (1, ""),
        ],
    );
    let occurs = format!(
        "minOccurs='{min}' maxOccurs='{}'",
        if max.is_empty() { "unbounded" } else { max }
    );
    let (particle, expression) = match rng.u8(..if depth == 0 { 6 } else { 16 }) {
        0 => (
            format!("<xs:any processContents='skip' {occurs}/>"),
            ".".to_owned(),
        ),
        1..=5 => {
            let name = rng.char('a'..='c');
            (
                format!("<xs:element name='{name}' {occurs}/>"),
                name.to_string(),
            )
        }
        _ => {
            let (group, separator) = pick(rng, &[("sequence", ""), ("choice", "|")]);
            let (parts, expressions): (String, Vec<_>) = (0..rng.usize(1..4))
                .map(|_| random_particle(rng, depth - 1))
                .unzip();
            (
                format!("<xs:{group} {occurs}>{parts}</xs:{group}>"),
                expressions.join(separator),
            )
        }
    };
    (particle, format!("(?:{expression}){{{min},{max}}}"))
}

pub(crate) fn compare_content_models(rng: &mut Rng, agreements: &mut Agreements) -> Outcome {
    let (particle, expression) = random_particle(rng, 3);
    let ours = schema(&format!(
        "<xs:element name='r'><xs:complexType><xs:sequence>{particle}</xs:sequence></xs:complexType></xs:element>"
    ));
    let theirs = regex::Regex::new(&format!("^{expression}$")).expect("a valid expression");
    for _ in 0..20 {
        let names: String = (0..rng.usize(..6)).map(|_| rng.char('a'..='c')).collect();
        let children: String = names.chars().map(|name| format!("<{name}/>")).collect();
        let checked = check(&ours, format!("<r>{children}</r>").as_bytes());
        agreements.compare(checked.is_ok(), theirs.is_match(&names), || {
            format!("{names:?} of {expression}: {checked:?}")
        })?;
    }
    Ok(())
}
