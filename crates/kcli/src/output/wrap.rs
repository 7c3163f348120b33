//! Fits tables into the terminal's width by wrapping long texts.

use unicode_width::UnicodeWidthStr;

/// The smallest width of a wrapped column.
const WIDTH_MIN: usize = 8;

/// The widths that a column may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ColumnWidths {
    /// The width without wrapping.
    pub(super) natural: usize,
    /// The width at which no word is broken.
    pub(super) least: usize,
    /// The width of the title.
    pub(super) header: usize,
    /// Whether its texts may be wrapped.
    pub(super) is_wrapped: bool,
}

/// Narrows the widest columns until all fit into `room`. Words are broken only if that is not enough. If the table is
/// too wide even then, the terminal wraps it.
pub(super) fn fit(columns: &[ColumnWidths], room: usize) -> Vec<usize> {
    let mut widths: Vec<usize> = columns.iter().map(|column| column.natural).collect();
    for breaks_words in [false, true] {
        let least = |column: &ColumnWidths| match (column.is_wrapped, breaks_words) {
            (false, _) => column.natural,
            (true, false) => column.least,
            (true, true) => column.least.min(column.header.max(WIDTH_MIN)),
        };
        while widths.iter().sum::<usize>() > room {
            let candidates = widths.iter_mut().zip(columns);
            let candidates = candidates.filter(|(width, column)| **width > least(column));
            match candidates.max_by_key(|(width, _)| **width) {
                Some((width, _)) => *width -= 1,
                None => break,
            }
        }
    }
    widths
}

/// Splits a text into lines of at most this width: between words, else after a punctuation mark, else anywhere.
pub(super) fn lines(text: &str, width: usize) -> Vec<String> {
    let (mut lines, mut line) = (Vec::new(), String::new());
    for word in text.split(' ') {
        let is_first = line.is_empty();
        if !is_first && length(&line) + 1 + length(word) > width {
            lines.push(std::mem::take(&mut line));
        } else if !is_first {
            line.push(' ');
        }
        line.push_str(word);
        while length(&line) > width.max(1) {
            let rest = line.split_off(break_of(&line, width.max(1)));
            if rest.is_empty() {
                break;
            }
            lines.push(std::mem::replace(&mut line, rest));
        }
    }
    lines.push(line);
    lines
}

/// The longest word of a text.
pub(super) fn longest_word(text: &str) -> usize {
    text.split(' ').map(length).max().unwrap_or(0)
}

/// The number of terminal columns that a text occupies: two for a CJK character, none for a combining mark.
pub(super) fn length(text: &str) -> usize {
    text.width()
}

/// Appends spaces until the text occupies `width` terminal columns.
pub(crate) fn padded(text: &str, width: usize) -> String {
    text.to_owned() + &" ".repeat(width.saturating_sub(length(text)))
}

/// Where to break a word that is too long, in bytes. The first character stays even if it is wider than the line.
fn break_of(word: &str, width: usize) -> usize {
    let mut characters = word.char_indices().skip(1);
    let end = characters
        .find(|(at, character)| length(&word[..at + character.len_utf8()]) > width)
        .map_or(word.len(), |(at, _)| at);
    let head = &word[..end];
    let mark = head.rfind(|c: char| c.is_ascii_punctuation());
    // Breaking after a mark near the start would make more lines than necessary.
    mark.map(|at| at + 1)
        .filter(|at| *at > end / 2)
        .unwrap_or(end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn column(natural: usize, least: usize, is_wrapped: bool) -> ColumnWidths {
        ColumnWidths {
            natural,
            least,
            header: 4,
            is_wrapped,
        }
    }

    #[test]
    fn the_widest_columns_give_way() {
        let columns = [
            column(7, 7, false),
            column(60, 10, true),
            column(50, 10, true),
        ];
        assert_eq!(fit(&columns, 200), [7, 60, 50]);
        assert_eq!(fit(&columns, 77), [7, 35, 35]);
        // The columns fit only with broken words.
        assert_eq!(fit(&columns, 25), [7, 9, 9]);
        // The columns do not fit at all.
        assert_eq!(fit(&columns, 5), [7, 8, 8]);
    }

    #[test]
    fn text_breaks_between_words_then_after_marks() {
        assert_eq!(lines("set it to two", 6), ["set it", "to two"]);
        assert_eq!(lines("1,2,3,4", 4), ["1,2,", "3,4"]);
        assert_eq!(
            lines("DYNAMIC_TOPIC_CONFIG", 18),
            ["DYNAMIC_TOPIC_", "CONFIG"]
        );
        assert_eq!(lines("a,bcdefghi", 6), ["a,bcde", "fghi"]);
        assert_eq!(lines("ñandúes", 3), ["ñan", "dúe", "s"]);
        assert_eq!(lines("", 3), [""]);
        assert_eq!(lines("a  b", 9), ["a  b"]);
    }

    #[test]
    fn text_is_measured_in_terminal_columns() {
        assert_eq!(length("注文"), 4);
        assert_eq!(padded("注文", 5), "注文 ");
        assert_eq!(length("n\u{303}u"), 2);
        assert_eq!(lines("注文処理中", 5), ["注文", "処理", "中"]);
        assert_eq!(lines("an\u{303}o", 2), ["an\u{303}", "o"]);
        assert_eq!(lines("注文", 1), ["注", "文"]);
    }
}
