//! Parses small tables from people, other tools and spreadsheets: fields are separated by commas, semicolons or tabs,
//! and may be quoted.

/// A row that is not empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct InputTableRow {
    /// The line number, from 1.
    pub(crate) line: usize,
    /// The fields, without surrounding blanks and quotes, and without empty fields at the end.
    pub(crate) fields: Vec<String>,
}

/// The rows of a text, without empty rows, comments after `#`, and the line `sep=;` of spreadsheets.
pub(crate) fn rows(text: &str) -> impl Iterator<Item = InputTableRow> {
    let lines = (1..).zip(text.lines());
    let rows = lines.filter(|(_, text)| !text.trim_start().starts_with(['#']));
    rows.map(|(line, text)| InputTableRow {
        line,
        fields: fields(text),
    })
    .filter(|row| match row.fields.as_slice() {
        [] => false,
        [one] => !one.to_lowercase().starts_with("sep="),
        _ => true,
    })
}

/// Splits a line at the separator that gives the most fields: names may contain the others.
fn fields(line: &str) -> Vec<String> {
    let splits = [',', ';', '\t'].map(|separator| split(line, separator));
    let most = splits.iter().map(Vec::len).max();
    let best = splits.into_iter().find(|fields| Some(fields.len()) == most);
    let mut fields = best.unwrap_or_default();
    while fields.last().is_some_and(String::is_empty) {
        fields.pop();
    }
    fields
}

/// Splits as in RFC 4180: separators within quotes are text, and two quotes within quotes are one.
fn split(line: &str, separator: char) -> Vec<String> {
    let (mut fields, mut field, mut is_quoted) = (Vec::new(), String::new(), false);
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' if is_quoted && chars.peek() == Some(&'"') => field.extend(chars.next()),
            '"' if is_quoted || field.trim().is_empty() => is_quoted = !is_quoted,
            _ if c == separator && !is_quoted => fields.push(std::mem::take(&mut field)),
            _ => field.push(c),
        }
    }
    fields.push(field);
    fields.iter().map(|field| field.trim().to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(text: &str) -> Vec<(usize, Vec<String>)> {
        rows(text).map(|row| (row.line, row.fields)).collect()
    }

    #[test]
    fn rows_are_the_same_with_every_separator() {
        let expected = [(1, vec!["t".to_owned(), "0".to_owned(), "5".to_owned()])];
        for line in [
            "t,0,5",
            "t;0;5",
            "t\t0\t5",
            " t , 0 , 5 ",
            "\"t\",\"0\",5",
            "t;0;5;;",
            "t,0,5,\n,,,\n \n# t,1,1",
        ] {
            assert_eq!(all(line), expected, "{line:?}");
        }
        assert_eq!(all("sep=;\n\nt;0;5")[0].0, 3);
    }

    #[test]
    fn quotes_keep_separators_and_quotes() {
        assert_eq!(split(r#""a,b",c"#, ','), ["a,b", "c"]);
        assert_eq!(split(r#""say ""no""",c"#, ','), [r#"say "no""#, "c"]);
        assert_eq!(split(r#"5" disk,c"#, ','), [r#"5" disk"#, "c"]);
        assert_eq!(fields("a,b;t;0;5"), ["a,b", "t", "0", "5"]);
    }
}
