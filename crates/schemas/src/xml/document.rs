//! The text of an XML schema: read as a tree within limits, and written again in one way.

use std::fmt::Write as _;

use roxmltree::{Document, Node};

use crate::{Error, Result};

pub(super) const DEPTH_MAX: usize = 64;
/// Of an element and those around it together. Parsers compare each with all others, and search the namespaces.
pub(super) const ATTRIBUTES_MAX: usize = 256;

pub(super) fn read(text: &str) -> Result<Document<'_>> {
    check_size(text)?;
    Document::parse(text)
        .map_err(|error| Error::invalid(format_args!("it is not valid XML: {error}")))
}

/// Refuses too many levels or attributes. A text that is not well-formed passes, and is refused by the parser.
fn check_size(mut rest: &str) -> Result<()> {
    // For each open element, its attributes and those of the elements around it.
    let mut open: Vec<usize> = Vec::new();
    while let Some((_, markup)) = rest.split_once('<') {
        let skipped = [("!--", "-->"), ("![CDATA[", "]]>"), ("?", "?>"), ("/", ">")];
        let mut skipped = skipped.into_iter();
        if let Some((inner, end)) =
            skipped.find_map(|(start, end)| Some((markup.strip_prefix(start)?, end)))
        {
            open.truncate(open.len().saturating_sub(usize::from(end == ">")));
            rest = inner.split_once(end).map_or("", |(_, after)| after);
            continue;
        }
        let mut count = open.last().copied().unwrap_or(0);
        rest = markup;
        while let Some(at) = rest.find(['"', '\'', '>']) {
            let (before, mark, after) = (&rest[..at], &rest[at..=at], &rest[at + 1..]);
            if mark == ">" {
                open.extend((!before.ends_with('/')).then_some(count));
                rest = after;
                break;
            }
            count += 1;
            rest = after.split_once(mark).map_or("", |(_, after)| after);
        }
        if open.len() > DEPTH_MAX {
            return Err(Error::too_deep());
        }
        if count > ATTRIBUTES_MAX {
            return Err(Error::invalid("an element has too many attributes"));
        }
    }
    Ok(())
}

/// The same elements without comments, one on a line, with attributes in alphabetical order.
pub(super) fn normalise(document: &Document<'_>) -> String {
    let mut out = String::new();
    write_element(document.root_element(), 0, &mut out);
    out.trim_start().to_owned()
}

fn write_element(element: Node<'_, '_>, depth: usize, out: &mut String) {
    let input = element.document().input_text();
    let mut name = input[element.range()][1..].split([' ', '\t', '\r', '\n', '/', '>']);
    let (name, indent) = (name.next().unwrap_or_default(), "  ".repeat(depth));
    let inherited = |prefix| element.parent_element()?.lookup_namespace_uri(prefix);
    let tag_end = element
        .first_child()
        .map_or(element.range().end, |it| it.range().start);
    let tag = input
        .get(element.range().start..tag_end)
        .filter(|it| it.contains("xmlns"));
    let is_named =
        |prefix: Option<&str>| tag.is_some_and(|it| it.contains(prefix.unwrap_or_default()));
    let declared = element
        .namespaces()
        .filter(|it| is_named(it.name()) && inherited(it.name()) != Some(it.uri()));
    let declared = declared.map(|it| match it.name() {
        Some(prefix) => (format!("xmlns:{prefix}"), it.uri()),
        None => ("xmlns".to_owned(), it.uri()),
    });
    let attributes = element.attributes();
    let attributes = attributes.map(|it| (input[it.range_qname()].to_owned(), it.value()));
    let mut attributes: Vec<_> = declared.chain(attributes).collect();
    attributes.sort();
    // Writing into a string does not fail.
    let _written = write!(out, "\n{indent}<{name}");
    for (key, value) in attributes {
        let value = escaped(value).replace('\n', "&#10;").replace('\t', "&#9;");
        let _written = write!(out, " {key}=\"{value}\"");
    }
    out.push('>');
    let start = out.len();
    for child in element.children() {
        match child.text() {
            _ if child.is_element() => write_element(child, depth + 1, out),
            Some(text) if child.is_text() => out.push_str(&escaped(text.trim())),
            _ => {}
        }
    }
    let _written = match element.first_element_child() {
        Some(_) => write!(out, "\n{indent}</{name}>"),
        None if out.len() > start => write!(out, "</{name}>"),
        None => return out.insert(start - 1, '/'),
    };
}

fn escaped(text: &str) -> String {
    let text = text.replace('&', "&amp;").replace('<', "&lt;");
    text.replace('>', "&gt;").replace('"', "&quot;")
}
