//! Reduces a Rust file to the code that is compiled into the product.

/// Returns the lines without comments and without the items under `#[cfg(test)]`.
///
/// This relies on rustfmt's layout: an item's last line is indented like its attribute.
pub(super) fn product_code(text: &str) -> String {
    let mut code = String::new();
    let mut test_item_indent = None;
    for line in text.lines() {
        let content = line.trim_start();
        let indent = line.len() - content.len();
        if content.starts_with("//") {
            continue;
        }
        match test_item_indent {
            None if content == "#[cfg(test)]" => test_item_indent = Some(indent),
            None => code.extend([line, "\n"]),
            Some(start) if indent == start && content.ends_with([';', ',', '}']) => {
                test_item_indent = None;
            }
            Some(_) => {}
        }
    }
    code
}

/// Whether the file holds only tests or their helpers.
pub(super) fn is_test_file(file: &str) -> bool {
    file.ends_with("/tests.rs") || file.contains("/tests/") || file.ends_with("/testing.rs")
}

#[cfg(test)]
mod tests {
    use super::product_code;

    #[test]
    fn code_after_a_test_item_is_kept() {
        let lines = [
            "#[cfg(test)]",
            "mod tests;",
            "// A comment.",
            "struct Kept {",
            "    #[cfg(test)]",
            "    probe: u8,",
            "}",
            "#[cfg(test)]",
            "#[must_use]",
            "fn helper(",
            "    value: u8,",
            ") -> u8 {",
            "    value",
            "}",
            "fn kept() {}",
        ];
        let code = product_code(&lines.join("\n"));
        assert_eq!(code, "struct Kept {\n}\nfn kept() {}\n");
    }
}
