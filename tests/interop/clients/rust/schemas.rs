//! `schema_registry_converter`, with Avro. See ../../README.md for the steps.

use std::error::Error;

use apache_avro::types::Value as Avro;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use schema_registry_converter::blocking::avro::{AvroDecoder, AvroEncoder};
use schema_registry_converter::blocking::schema_registry::{SrSettings, post_schema};
use schema_registry_converter::schema_registry_common::{
    SchemaType, SubjectNameStrategy, SuppliedSchema,
};
use serde_json::{Value, json};

type Answer = Result<Value, Box<dyn Error>>;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let request: Value = serde_json::from_reader(std::io::stdin())?;
    let registry = SrSettings::new(arguments[2].clone());
    let answer = match arguments[1].as_str() {
        "write" => write(&registry, &request)?,
        _ => read(&registry, &request)?,
    };
    println!("{answer}");
    Ok(())
}

fn write(registry: &SrSettings, request: &Value) -> Answer {
    let topic = text(&request["topics"]["AVRO"]);
    let register = |at: usize| {
        let version = text(&request["versions"]["AVRO"][at]);
        let schema = SuppliedSchema::new(None, SchemaType::Avro, version);
        post_schema(registry, format!("{topic}-value"), schema)
    };
    let mut records = Vec::new();
    for (at, city) in items(&request["cities"]).enumerate() {
        register(at)?;
        let fields = city.as_object().into_iter().flatten();
        let fields = fields.map(|(name, value)| Ok((name.as_str(), field(value)?)));
        let fields = fields.collect::<Result<_, Box<dyn Error>>>()?;
        // A new encoder asks for the latest version.
        let latest = SubjectNameStrategy::TopicNameStrategy(topic.clone(), false);
        let record = AvroEncoder::new(registry.clone()).encode(fields, &latest)?;
        records.push(BASE64_STANDARD.encode(record));
    }
    let refusal = format!("{:?}", register(2).err());
    Ok(json!({ "AVRO": { "records": records, "refusal": refusal } }))
}

fn read(registry: &SrSettings, request: &Value) -> Answer {
    let decoder = AvroDecoder::new(registry.clone());
    let city = |record: &Value| -> Answer {
        let decoded = decoder.decode(Some(&BASE64_STANDARD.decode(text(record))?))?;
        Ok(decoded.value.try_into()?)
    };
    let cities = |one: &Value| items(&one["records"]).map(city).collect::<Answer>();
    Ok(json!({ "cities": items(&request["written"]).map(cities).collect::<Answer>()? }))
}

fn field(value: &Value) -> Result<Avro, Box<dyn Error>> {
    Ok(match value.as_i64() {
        Some(number) => Avro::Int(number.try_into()?),
        None => Avro::String(text(value)),
    })
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
