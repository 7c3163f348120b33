//! What schema validation adds for one record: an order with three items, in each format.

use divan::counter::BytesCount;
use divan::{Bencher, black_box};
use schemas::{ParsedSchema, SchemaFormat, WorkBudget};
use serde_json::{Value, json};

const AVRO: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "int"}, {"name": "customer", "type": "string"}, {"name": "address", "type": "string"},
    {"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
        {"name": "product", "type": "string"}, {"name": "count", "type": "int"}, {"name": "price", "type": "double"}]}}}]}"#;

const JSON: &str = r#"{"type": "object", "additionalProperties": false, "required": ["id", "items"], "properties": {
    "id": {"type": "integer"}, "customer": {"type": "string"}, "address": {"type": "string"},
    "items": {"type": "array", "items": {"type": "object", "properties": {
        "product": {"type": "string"}, "count": {"type": "integer", "minimum": 1}, "price": {"type": "number"}}}}}}"#;

const PROTOBUF: &str = r#"syntax = "proto3";
    message Order { int32 id = 1; string customer = 2; string address = 3; repeated Item items = 4; }
    message Item { string product = 1; int32 count = 2; double price = 3; }"#;

const XML: &str = r#"<schema xmlns="http://www.w3.org/2001/XMLSchema"><element name="order"><complexType><sequence>
    <element name="id" type="int"/><element name="customer" type="string"/><element name="address" type="string"/>
    <element name="item" maxOccurs="unbounded"><complexType><sequence>
        <element name="product" type="string"/><element name="count" type="int"/><element name="price" type="decimal"/>
    </sequence></complexType></element></sequence></complexType></element></schema>"#;

fn order(format: SchemaFormat) -> Value {
    let (customer, address) = ("Panadería del Sur", "Calle Mayor 12, Sevilla");
    if format == SchemaFormat::Xml {
        let items =
            "<item><product>harina de trigo</product><count>12</count><price>1.25</price></item>"
                .repeat(3);
        return json!(format!(
            "<order><id>4711</id><customer>{customer}</customer><address>{address}</address>{items}</order>"
        ));
    }
    let item = json!({ "product": "harina de trigo", "count": 12, "price": 1.25 });
    json!({ "id": 4711, "customer": customer, "address": address, "items": [item, item, item] })
}

#[divan::bench(args = SchemaFormat::ALL)]
fn check(bencher: Bencher<'_, '_>, format: SchemaFormat) {
    let text = match format {
        SchemaFormat::Avro => AVRO,
        SchemaFormat::Json => JSON,
        SchemaFormat::Protobuf => PROTOBUF,
        SchemaFormat::Xml => XML,
    };
    let schema = ParsedSchema::parse(format, text, &[]).expect("a schema");
    let budget = || WorkBudget::for_records(1 << 20);
    let mut record = Vec::new();
    let order = serde_json::value::to_raw_value(&order(format)).expect("JSON");
    schema
        .encode(&order, &mut record, &mut budget())
        .expect("it matches");
    bencher.counter(BytesCount::of_slice(&record)).bench(|| {
        let payload = black_box(&record[..]).into();
        schema.check(payload, &mut budget()).expect("it matches");
    });
}
