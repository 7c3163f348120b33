use crate::{Budget, Dependency, Format, Result, Schema};

pub(crate) fn parse(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[]).unwrap_or_else(|error| panic!("{text}: {error}"))
}

pub(crate) fn refusal(format: Format, text: &str) -> String {
    Schema::parse(format, text, &[])
        .map(drop)
        .expect_err(text)
        .to_string()
}

pub(crate) fn dependency(name: &str, text: &str) -> Dependency {
    Dependency {
        name: name.to_owned(),
        text: text.into(),
    }
}

pub(crate) fn check(schema: &Schema, bytes: impl AsRef<[u8]>) -> Result<()> {
    let bytes = bytes.as_ref();
    schema.check(bytes.into(), &mut Budget::for_record(bytes.len()))
}

pub(crate) fn encode(schema: &Schema, json: &str) -> Result<Vec<u8>> {
    let (value, mut bytes) = (serde_json::from_str(json).unwrap(), Vec::new());
    schema.encode(value, &mut bytes, &mut Budget::for_record(json.len()))?;
    Ok(bytes)
}

pub(crate) fn decode(schema: &Schema, bytes: impl AsRef<[u8]>) -> Result<String> {
    let bytes = bytes.as_ref();
    let json = schema.decode(bytes.into(), &mut Budget::for_record(bytes.len()))?;
    Ok(Box::<str>::from(json).into())
}

/// The kind of the first reason why the reader cannot read the writer, or "ok".
pub(crate) fn verdict(reader: &Schema, writer: &Schema) -> &'static str {
    let found = reader
        .cannot_read(writer, &mut Budget::new(1_000_000))
        .unwrap();
    found.first().map_or("ok", |it| it.kind)
}

/// Each line is `old | new | the new one reads the old | the old one reads the new`. Every schema has to read itself.
pub(crate) fn evolutions(format: Format, whole: impl Fn(&str) -> String, table: &str) {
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
