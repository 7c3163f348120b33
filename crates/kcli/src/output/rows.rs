//! Rows whose fields are defined once, with a column title for people and a JSON key for programs.

use serde::Serialize;
use serde_json::{Map, Value};

use super::color::ColorTone;
use super::report::{CommandReport, to_json};
use super::table::{TableCell, TableColumn, TextTable};

/// The value of a field, as JSON and as a table cell.
#[derive(Debug, Clone)]
pub(crate) struct FieldValue {
    json: Value,
    /// `None` if tables show the JSON value.
    shown: Option<TableCell>,
    tone: Option<ColorTone>,
}

/// A field's value. Tables show lists with commas, and `-` for null and for empty lists.
pub(crate) fn fact(value: impl Serialize) -> FieldValue {
    FieldValue {
        json: to_json(&value),
        shown: None,
        tone: None,
    }
}

impl FieldValue {
    /// Sets a different text for tables.
    #[must_use]
    pub(crate) fn shown(self, cell: impl Into<TableCell>) -> Self {
        Self {
            shown: Some(cell.into()),
            ..self
        }
    }

    /// Sets the colour in tables.
    #[must_use]
    pub(crate) fn toned(self, tone: ColorTone) -> Self {
        Self {
            tone: Some(tone),
            ..self
        }
    }

    fn cell(&mut self) -> TableCell {
        let mut cell = self
            .shown
            .take()
            .unwrap_or_else(|| TableCell::of(&self.json));
        cell.tone = self.tone.unwrap_or(cell.tone);
        cell
    }

    /// The JSON value, and the cell.
    pub(super) fn into_parts(mut self) -> (Value, TableCell) {
        let cell = self.cell();
        (self.json, cell)
    }
}

/// The fields of rows about values of type `T`, in the order of the columns.
pub(crate) struct RowFields<'a, T> {
    /// The name of a row, which `-o name` prints.
    name: Box<dyn Fn(&T) -> String + 'a>,
    fields: Vec<Field<'a, T>>,
}

struct Field<'a, T> {
    /// `None` if the field is in JSON only.
    column: Option<TableColumn>,
    /// `None` if the field is in tables only.
    key: Option<&'static str>,
    fact: Box<dyn Fn(&T) -> FieldValue + 'a>,
}

impl<'a, T> RowFields<'a, T> {
    /// Rows without fields yet. `name` is what `-o name` prints for a row.
    pub(crate) fn new(name: impl Fn(&T) -> String + 'a) -> Self {
        Self {
            name: Box::new(name),
            fields: Vec::new(),
        }
    }

    /// Adds a field.
    #[must_use]
    pub(crate) fn field(
        mut self,
        column: TableColumn,
        key: &'static str,
        fact: impl Fn(&T) -> FieldValue + 'a,
    ) -> Self {
        self.fields.push(Field {
            column: Some(column),
            key: Some(key),
            fact: Box::new(fact),
        });
        self
    }

    /// Adds a field of text.
    #[must_use]
    pub(crate) fn text(
        self,
        title: &'static str,
        key: &'static str,
        fact: impl Fn(&T) -> FieldValue + 'a,
    ) -> Self {
        self.field(TableColumn::new(title), key, fact)
    }

    /// Adds a field whose column is aligned to the right.
    #[must_use]
    pub(crate) fn number(
        self,
        title: &'static str,
        key: &'static str,
        fact: impl Fn(&T) -> FieldValue + 'a,
    ) -> Self {
        self.field(TableColumn::number(title), key, fact)
    }

    /// Adds a field whose column is shown with `-o wide`.
    #[must_use]
    pub(crate) fn wide(
        self,
        title: &'static str,
        key: &'static str,
        fact: impl Fn(&T) -> FieldValue + 'a,
    ) -> Self {
        self.field(TableColumn::wide(title), key, fact)
    }

    /// Adds a field that is in JSON only.
    #[must_use]
    pub(crate) fn json_only(
        mut self,
        key: &'static str,
        fact: impl Fn(&T) -> FieldValue + 'a,
    ) -> Self {
        self.fields.push(Field {
            column: None,
            key: Some(key),
            fact: Box::new(fact),
        });
        self
    }

    /// Adds a column that is in tables only, as other fields have its content in JSON.
    #[must_use]
    pub(crate) fn column_only(
        mut self,
        column: TableColumn,
        cell: impl Fn(&T) -> TableCell + 'a,
    ) -> Self {
        self.fields.push(Field {
            column: Some(column),
            key: None,
            fact: Box::new(move |row| fact(()).shown(cell(row))),
        });
        self
    }

    /// The table for these values.
    pub(crate) fn table<'r>(&self, rows: impl IntoIterator<Item = &'r T>) -> TextTable
    where
        T: 'r,
    {
        let columns = self.fields.iter().filter_map(|field| field.column.clone());
        let mut table = TextTable::new(columns.collect());
        for row in rows {
            let shown = self.fields.iter().filter(|field| field.column.is_some());
            let cells = shown.map(|field| (field.fact)(row).cell());
            table.push((self.name)(row), cells.collect());
        }
        table
    }

    /// The JSON object for a value.
    pub(crate) fn object(&self, row: &T) -> Value {
        let fields = self.fields.iter().filter_map(|field| {
            let key = field.key?.to_owned();
            Some((key, (field.fact)(row).json))
        });
        Value::Object(fields.collect::<Map<_, _>>())
    }

    /// The JSON objects for these values.
    pub(crate) fn objects<'r>(&self, rows: impl IntoIterator<Item = &'r T>) -> Vec<Value>
    where
        T: 'r,
    {
        rows.into_iter().map(|row| self.object(row)).collect()
    }

    /// Appends a row to a table and to a list of JSON objects. Each field is computed once.
    pub(crate) fn push(&self, row: &T, table: &mut TextTable, json: &mut Vec<Value>) {
        let (mut cells, mut object) = (Vec::with_capacity(self.fields.len()), Map::new());
        for field in &self.fields {
            let mut fact = (field.fact)(row);
            if field.column.is_some() {
                cells.push(fact.cell());
            }
            if let Some(key) = field.key {
                object.insert(key.to_owned(), fact.json);
            }
        }
        table.push((self.name)(row), cells);
        json.push(Value::Object(object));
    }

    /// The report with table and JSON objects.
    pub(crate) fn report(&self, rows: &[T]) -> CommandReport {
        let (mut table, mut json) = (self.table([]), Vec::with_capacity(rows.len()));
        rows.iter()
            .for_each(|row| self.push(row, &mut table, &mut json));
        CommandReport::of_rows(json, table)
    }
}
