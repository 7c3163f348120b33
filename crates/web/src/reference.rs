//! `/api`: the API's description as a page for people. Swagger UI alone would be ten times the size of the console.

use std::fmt::{self, Write as _};

use serde_json::Value;

/// The page's look. Its policy allows no styles within a page.
pub(crate) const STYLE: &str = include_str!("reference.css");

/// The page for an `OpenAPI` description. `links` is its line of links, in HTML.
pub(crate) fn page(description: &Value, links: &str) -> String {
    let mut out = String::new();
    // Writing into a string does not fail.
    let _written = write_page(&mut out, description, links);
    out
}

fn write_page(out: &mut String, description: &Value, links: &str) -> fmt::Result {
    let (title, about) = (
        Html(&description["info"]["title"]),
        Html(&description["info"]["description"]),
    );
    write!(
        out,
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\">\
         <title>{title}</title><link rel=\"icon\" href=\"/icon.svg\"><link rel=\"stylesheet\" href=\"/api/style.css\">\
         <main><h1>{title}</h1><p>{about}</p>\
         <p>{links}</p><h2>Routes</h2>"
    )?;
    let base = description["servers"][0]["url"]
        .as_str()
        .unwrap_or_default();
    for (path, methods) in entries(&description["paths"]) {
        for (method, operation) in entries(methods) {
            write_route(
                out,
                &method.to_uppercase(),
                &format!("{base}{path}"),
                operation,
            )?;
        }
    }
    out.push_str("<h2>Objects</h2>");
    for (name, schema) in entries(&description["components"]["schemas"]) {
        write_object(out, name, schema)?;
    }
    out.write_str("</main></html>")
}

fn write_route(out: &mut String, method: &str, path: &str, operation: &Value) -> fmt::Result {
    let (summary, more) = (Html(&operation["summary"]), Html(&operation["description"]));
    let path = escaped(path);
    write!(
        out,
        "<section><h3><b>{method}</b> {path}</h3><p>{summary} {more}</p><dl>"
    )?;
    for parameter in items(&operation["parameters"]) {
        let name = Html(&parameter["name"]).to_string();
        write_field(out, &name, &parameter["schema"], &parameter["description"])?;
    }
    for (_kind, body) in entries(&operation["requestBody"]["content"]) {
        write_field(out, "body", &body["schema"], &Value::Null)?;
    }
    for (status, response) in entries(&operation["responses"]) {
        let body = entries(&response["content"])
            .next()
            .map(|(_kind, body)| &body["schema"]);
        write_field(
            out,
            &format!("→ {status}"),
            body.unwrap_or(&Value::Null),
            &response["description"],
        )?;
    }
    out.write_str("</dl></section>")
}

fn write_object(out: &mut String, name: &str, schema: &Value) -> fmt::Result {
    let (name, about) = (escaped(name), Html(&schema["description"]));
    write!(
        out,
        "<section id=\"{name}\"><h3>{name}</h3><p>{about}</p><dl>"
    )?;
    let parts: Vec<&Value> = items(&schema["allOf"]).collect();
    for part in if parts.is_empty() {
        vec![schema]
    } else {
        parts
    } {
        if part["properties"].is_null() {
            write_field(out, "is", part, &Value::Null)?;
        }
        for (field, schema) in entries(&part["properties"]) {
            write_field(out, &escaped(field), schema, &schema["description"])?;
        }
    }
    out.write_str("</dl></section>")
}

fn write_field(out: &mut String, name: &str, schema: &Value, about: &Value) -> fmt::Result {
    write!(
        out,
        "<dt>{name}</dt><dd><code>{}</code> {}</dd>",
        type_of(schema),
        Html(about)
    )
}

fn type_of(schema: &Value) -> String {
    let either = |all: Vec<String>| all.join(" | ");
    if let Some(name) = schema["$ref"].as_str().and_then(|it| it.rsplit('/').next()) {
        return format!("<a href=\"#{0}\">{0}</a>", escaped(name));
    }
    if schema["oneOf"].is_array() {
        return either(items(&schema["oneOf"]).map(type_of).collect());
    }
    if schema["enum"].is_array() {
        return either(
            items(&schema["enum"])
                .map(|it| escaped(&it.to_string()))
                .collect(),
        );
    }
    let named = |name: &Value| match name.as_str() {
        Some("array") => format!("[{}]", type_of(&schema["items"])),
        _ => Html(name).to_string(),
    };
    match &schema["type"] {
        Value::Array(names) => either(names.iter().map(named).collect()),
        name => named(name),
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('"', "&quot;")
}

/// A text of the description, whose backticks mark code.
struct Html<'a>(&'a Value);

impl fmt::Display for Html<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = escaped(self.0.as_str().unwrap_or_default());
        text.split('`')
            .enumerate()
            .try_for_each(|(index, part)| match index % 2 {
                0 => f.write_str(part),
                _ => write!(f, "<code>{part}</code>"),
            })
    }
}
