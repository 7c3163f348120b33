//! Tables as Kafka's tools print them: columns of a least width, one blank apart.

use std::fmt::Write as _;

use crate::output::printable;

/// Lines with aligned columns. A column is at least as wide as `widths` says; one of no width, at the end, is not filled
/// up.
pub(super) fn lines(widths: &[usize], rows: &[Vec<String>]) -> Vec<String> {
    let width = |(column, least): (usize, &usize)| {
        let cells = rows.iter().filter_map(|row| row.get(column));
        let longest = cells.map(|cell| cell.chars().count()).max();
        if *least == 0 {
            0
        } else {
            longest.unwrap_or(0).max(*least)
        }
    };
    let widths: Vec<usize> = widths.iter().enumerate().map(width).collect();
    let line = |row: &Vec<String>| {
        let mut line = String::new();
        for (cell, width) in row.iter().zip(&widths) {
            let between = if line.is_empty() { "" } else { " " };
            write!(line, "{between}{:<width$}", printable(cell, &[])).expect("a string takes all");
        }
        line
    };
    rows.iter().map(line).collect()
}

/// The other layout: each cell is filled up to the longest of its column, and ends with a tab.
pub(super) fn with_tabs<R: AsRef<[String]>>(rows: &[R]) -> String {
    let width = |column: usize| {
        let cells = rows.iter().filter_map(|row| row.as_ref().get(column));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    };
    let count = rows.first().map_or(0, |row| row.as_ref().len());
    let widths: Vec<usize> = (0..count).map(width).collect();
    let line = |row: &R| {
        let cells = row.as_ref().iter().zip(&widths);
        let cells = cells.map(|(cell, width)| format!("{:<width$}\t", printable(cell, &[])));
        cells.collect::<String>() + "\n"
    };
    rows.iter().map(line).collect()
}

/// A row of words.
pub(super) fn row<const N: usize>(words: [&str; N]) -> Vec<String> {
    words.map(str::to_owned).into()
}

/// A value, or Kafka's dash for none.
pub(super) fn or_dash(value: Option<impl ToString>) -> String {
    value.map_or("-".to_owned(), |value| value.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_grow_with_their_longest_cell() {
        let rows = [row(["GROUP", "ID", "X"]), row(["longer", "1", "y"])];
        assert_eq!(lines(&[3, 4, 0], &rows), ["GROUP  ID   X", "longer 1    y"]);
    }
}
