use crate::{ParsedSchema, Result, SchemaDependency, SchemaFormat, WorkBudget};

pub(crate) fn parse(format: SchemaFormat, text: &str) -> ParsedSchema {
    ParsedSchema::parse(format, text, &[]).unwrap_or_else(|error| panic!("{text}: {error}"))
}

pub(crate) fn error(format: SchemaFormat, text: &str) -> String {
    ParsedSchema::parse(format, text, &[])
        .map(drop)
        .expect_err(text)
        .to_string()
}

pub(crate) fn dependency(name: &str, text: &str) -> SchemaDependency {
    SchemaDependency {
        name: name.to_owned(),
        text: text.into(),
    }
}

pub(crate) fn check(schema: &ParsedSchema, bytes: impl AsRef<[u8]>) -> Result<()> {
    let bytes = bytes.as_ref();
    schema.check(bytes.into(), &mut WorkBudget::for_record(bytes.len()))
}

pub(crate) fn encode(schema: &ParsedSchema, json: &str) -> Result<Vec<u8>> {
    let (value, mut bytes) = (serde_json::from_str(json).unwrap(), Vec::new());
    schema.encode(value, &mut bytes, &mut WorkBudget::for_record(json.len()))?;
    Ok(bytes)
}

pub(crate) fn decode(schema: &ParsedSchema, bytes: impl AsRef<[u8]>) -> Result<String> {
    let bytes = bytes.as_ref();
    let json = schema.decode(bytes.into(), &mut WorkBudget::for_record(bytes.len()))?;
    Ok(Box::<str>::from(json).into())
}

/// The kind of the first reason why the reader cannot read the writer, or "ok".
pub(crate) fn verdict(reader: &ParsedSchema, writer: &ParsedSchema) -> &'static str {
    let found = reader
        .cannot_read(writer, &mut WorkBudget::new(1_000_000))
        .unwrap();
    found.first().map_or("ok", |it| it.kind)
}

/// Each line is `old | new | the new one reads the old | the old one reads the new`. Every schema has to read itself.
pub(crate) fn evolutions(format: SchemaFormat, whole: impl Fn(&str) -> String, table: &str) {
    for line in table.lines().filter(|it| !it.trim().is_empty()) {
        let cells: Vec<&str> = line.split(" | ").map(str::trim).collect();
        let [old, new] = [0, 1].map(|at| parse(format, &whole(cells[at])));
        assert_eq!(
            [verdict(&new, &old), verdict(&old, &new)],
            cells[2..],
            "{line}"
        );
        assert_eq!(
            [verdict(&new, &new), verdict(&old, &old)],
            ["ok"; 2],
            "{line}"
        );
    }
}
