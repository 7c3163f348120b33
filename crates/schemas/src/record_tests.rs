//! Checking and converting records: exactness, and the limits on memory and work.

#[expect(unreachable_pub, reason = "public in the crate of the fuzz targets")]
#[path = "../../../fuzz/src/schema_formats.rs"]
mod fuzz;

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use proptest::prelude::*;
use serde_json::json;

use crate::SchemaFormat::{Avro, Json, Protobuf, Xml};
use crate::memory::DECODED_RECORD_BYTES_MIN;
use crate::testing::{check, decode, encode, parse};
use crate::{Error, ParsedSchema, SchemaFormat, WorkBudget};

thread_local! {
    /// The bytes that this thread has allocated and not freed, and their maximum.
    static LIVE_AND_PEAK: Cell<(isize, isize)> = const { Cell::new((0, 0)) };
}

struct PeakAllocator;

#[global_allocator]
static ALLOCATOR: PeakAllocator = PeakAllocator;

fn note_growth(bytes: isize) {
    let (live, peak) = LIVE_AND_PEAK.get();
    LIVE_AND_PEAK.set((live + bytes, peak.max(live + bytes)));
}

#[expect(unsafe_code, reason = "an allocator cannot be written without it")]
// SAFETY: every call is passed on to the system's allocator unchanged.
unsafe impl GlobalAlloc for PeakAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        note_growth(layout.size().cast_signed());
        // SAFETY: the caller keeps the contract of `alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        note_growth(-layout.size().cast_signed());
        // SAFETY: the caller keeps the contract of `dealloc`.
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, new_size: usize) -> *mut u8 {
        note_growth(new_size.cast_signed() - layout.size().cast_signed());
        // SAFETY: the caller keeps the contract of `realloc`.
        unsafe { System.realloc(pointer, layout, new_size) }
    }
}

/// Runs `work` on an input of this size, and asserts that it keeps to the limit on memory.
#[track_caller]
fn within_memory_limit<T>(size_bytes: usize, work: impl FnOnce() -> T) -> T {
    LIVE_AND_PEAK.set((0, 0));
    let result = work();
    let peak = LIVE_AND_PEAK.get().1.cast_unsigned();
    assert!(
        peak <= 16 * size_bytes + (1 << 20),
        "{peak} bytes for {size_bytes}"
    );
    result
}

fn proto3(fields: &str) -> ParsedSchema {
    let imports = ["any", "struct", "timestamp", "wrappers"];
    let imports = imports.map(|name| format!("import 'google/protobuf/{name}.proto';"));
    let text = format!(
        "syntax = 'proto3'; {} message M {{ {fields} }}",
        imports.concat()
    );
    parse(Protobuf, &text)
}

fn xml_content(content: &str) -> ParsedSchema {
    let root = format!("<element name='r'><complexType>{content}</complexType></element>");
    parse(
        Xml,
        &format!("<schema xmlns='http://www.w3.org/2001/XMLSchema'>{root}</schema>"),
    )
}

fn round_trip(schema: &ParsedSchema, json: &str) -> Result<String, Error> {
    decode(schema, encode(schema, json)?)
}

fn array_of(item: &str, count: usize) -> String {
    format!("[{}]", vec![item; count].join(","))
}

#[test]
fn dense_records_are_checked_and_converted_within_the_memory_limit() {
    let numbers: Vec<_> = (0..30_000).collect();
    let list = "<sequence><element name='a'><simpleType><list itemType='string'/></simpleType></element></sequence>";
    let many = "<sequence><element name='a' maxOccurs='unbounded'/></sequence>";
    let member = |json: String| format!(r#"{{"a":{json}}}"#);
    let unevaluated =
        r#"{"allOf":[{"items":{}},{"items":{}},{"items":{}}],"unevaluatedItems":false}"#;
    for (schema, json) in [
        (parse(Json, "{}"), array_of("0", 50_000)),
        (
            parse(Json, r#"{"not":{"const":1}}"#),
            array_of(r#"{"":0}"#, 20_000),
        ),
        (
            parse(Json, r#"{"uniqueItems":true}"#),
            json!(numbers).to_string(),
        ),
        (parse(Json, unevaluated), array_of("0", 50_000)),
        (
            parse(Avro, r#"{"type":"array","items":"int"}"#),
            array_of("0", 50_000),
        ),
        (
            parse(Avro, r#"{"type":"array","items":["null","double"]}"#),
            array_of("0", 50_000),
        ),
        (
            proto3("repeated int32 a = 1;"),
            member(array_of("0", 50_000)),
        ),
        (
            proto3("repeated M a = 1;"),
            member(array_of(r#"{"a":[{}]}"#, 10_000)),
        ),
        (
            proto3("google.protobuf.ListValue a = 1;"),
            member(array_of("[]", 20_000)),
        ),
        (
            xml_content(many),
            format!(r#""<r>{}</r>""#, "<a/> ".repeat(30_000)),
        ),
        (
            xml_content(list),
            format!(r#""<r><a>{}</a></r>""#, r"1\n".repeat(50_000)),
        ),
    ] {
        let bytes = within_memory_limit(json.len(), || encode(&schema, &json)).unwrap();
        within_memory_limit(bytes.len(), || check(&schema, &bytes)).unwrap();
        within_memory_limit(bytes.len(), || decode(&schema, &bytes)).unwrap();
    }
}

#[test]
fn a_conversion_that_would_exceed_the_memory_limit_is_refused() {
    let is_refused = |error: Error| assert!(error.to_string().ends_with("plus 1 MiB"), "{error}");
    let name = "n".repeat(2000);
    let fields = json!([{ "name": name, "type": "string", "default": name }]);
    let items = json!({ "type": "record", "name": "R", "fields": fields });
    let avro = parse(
        Avro,
        &json!({ "type": "array", "items": ["null", items] }).to_string(),
    );
    let json = array_of("{}", 2000);
    is_refused(within_memory_limit(json.len(), || encode(&avro, &json)).unwrap_err());
    let protobuf = proto3(&format!("repeated M a = 1; int32 {} = 2;", &name[..400]));
    let avro_items = |count: &[u8], items| [count, &b"\x02\0".repeat(items), b"\0"].concat();
    let protobuf_items = |items| [&b"\0"[..], &b"\x0a\0".repeat(items)].concat();
    // Unset fields make ordinary records grow by more than 16 times, so a few megabytes of JSON are allowed.
    for (schema, ordinary, excessive) in [
        (
            avro,
            avro_items(b"\xa0\x1f", 2000),
            avro_items(b"\xc0\xb8\x02", 20_000),
        ),
        (protobuf, protobuf_items(5000), protobuf_items(100_000)),
    ] {
        assert!(decode(&schema, ordinary).unwrap().len() > 2_000_000);
        let decoded = within_memory_limit(DECODED_RECORD_BYTES_MIN, || decode(&schema, &excessive));
        is_refused(decoded.map(drop).unwrap_err());
    }
}

#[test]
fn items_without_bytes_take_no_work() {
    let (empty, fixed) = (
        r#"{"type":"record","name":"R","fields":[]}"#,
        r#"{"type":"fixed","name":"F","size":0}"#,
    );
    for items in [r#""null""#, empty, fixed] {
        let schema = parse(Avro, &format!(r#"{{"type":"array","items":{items}}}"#));
        let thirty_million = &b"\x80\x8e\xce\x1c\0"[..];
        assert_eq!(
            schema.check(thirty_million.into(), &mut WorkBudget::new(10)),
            Ok(())
        );
    }
}

#[test]
fn the_work_on_a_wide_content_model_grows_with_the_document() {
    let optional = |index| format!("<element name='e{index}' minOccurs='0'/>");
    let choice = |index| {
        format!(
            "<choice minOccurs='0'><element name='e{index}'/><element name='f{index}'/></choice>"
        )
    };
    let document: String = (0..500).map(|index| format!("<e{index}/>")).collect();
    let document = format!("<r>{document}</r>");
    for (group, parts) in [
        ("sequence", (0..500).map(optional).collect::<String>()),
        ("sequence", (0..500).map(choice).collect()),
        (
            "choice maxOccurs='unbounded'",
            (0..500).map(optional).collect(),
        ),
        ("all", (0..500).map(optional).collect()),
    ] {
        let end = group.split(' ').next().unwrap();
        let schema = xml_content(&format!("<{group}>{parts}</{end}>"));
        let checked = schema.check(document.as_bytes().into(), &mut WorkBudget::new(30_000));
        assert_eq!(checked, Ok(()), "{group}");
    }
}

#[test]
fn nested_limits_on_occurrences_are_exact_and_take_little_work() {
    let run = |count| format!("<r>{}</r>", "<a/>".repeat(count));
    let nested = |outer: (usize, usize), inner: (usize, usize)| {
        let occurs = |(min, max)| format!("minOccurs='{min}' maxOccurs='{max}'");
        let (outer, inner) = (occurs(outer), occurs(inner));
        xml_content(&format!(
            "<sequence {outer}><element name='a' {inner}/></sequence>"
        ))
    };
    let wide = nested((1, 99), (1, 99));
    assert_eq!(check(&wide, run(99 * 99)), Ok(()));
    let error = check(&wide, run(99 * 99 + 1)).unwrap_err();
    assert!(error.to_string().ends_with("not expected here"), "{error}");
    let limits = [(0, 2), (1, 3), (2, 4), (3, 3), (4, 5)];
    for outer in limits {
        for inner in limits {
            let schema = nested(outer, inner);
            for count in 0..27 {
                let fits = |groups| (groups * inner.0..=groups * inner.1).contains(&count);
                let (is_valid, checked) =
                    ((outer.0..=outer.1).any(fits), check(&schema, run(count)));
                assert_eq!(
                    checked.is_ok(),
                    is_valid,
                    "{count} in {outer:?} of {inner:?}"
                );
            }
        }
    }
}

#[test]
fn a_large_double_is_a_multiple_by_its_exact_value_or_by_its_shortest_digits() {
    for (of, number, is_valid) in [
        (1000, "1.234567890123457e18", true),
        (1024, "9223372036854775808.0", true),
        (1000, "1.2345678901234568e18", false),
        (1000, "1234567890123457024", false),
    ] {
        let schema = parse(Json, &json!({ "multipleOf": of }).to_string());
        assert_eq!(check(&schema, number).is_ok(), is_valid, "{number}");
    }
}

#[test]
fn malformed_xml_is_refused_even_where_the_schema_allows_anything() {
    let schema = xml_content("<sequence><element name='a'/></sequence>");
    let good = "<b xmlns:p='u' p:c='&#9;' c=''>&amp;&#x0fFFD;&#65533;<![CDATA[&]]><?p?></b>";
    assert_eq!(
        check(&schema, format!("<r><a>{good}</a></r><!---->")),
        Ok(())
    );
    for content in [
        "<b></c>",
        "<b>",
        "<p:b/>",
        "<b xmlns:p='u'/><p:b/>",
        "<b p:c=''/>",
        "<b c='' c=''/>",
        "<b xmlns:p='u' xmlns:q='u' p:c='' q:c=''/>",
        "<b xmlns:p='u' xmlns:p='u'/>",
        "<b xmlns:xml='u'/>",
        "<b c='&'/>",
        "<?p&?>",
        "&nbsp;",
        "&#0;",
        "&#xD800;",
        "<b c='&#1114112;'/>",
        "</a></r><r><a>",
    ] {
        let error = check(&schema, format!("<r><a>{content}</a></r>")).expect_err(content);
        assert!(
            error.to_string().contains("it is not valid XML"),
            "{content}: {error}"
        );
    }
}

#[test]
fn no_part_of_a_record_escapes_its_check() {
    let schema = parse(
        Json,
        r#"{"properties":{"a":{"type":"integer"}},"minProperties":2}"#,
    );
    assert_eq!(check(&schema, r#"{"a":1,"\u0061":2,"b":3}"#), Ok(()));
    assert!(check(&schema, r#"{"a":"x","a":1,"b":3}"#).is_err());
    assert!(check(&schema, r#"{"a":1,"a":1}"#).is_err());
    assert!(check(&parse(Json, r#"{"const":1,"enum":[2]}"#), "1").is_err());
    assert!(
        check(
            &parse(Json, r#"{"maximum":9007199254740992.0}"#),
            "9007199254740993"
        )
        .is_err()
    );
    assert!(check(&parse(Json, r#"{"multipleOf":3}"#), "9007199254740992.0").is_err());
    let text =
        "message M { required int32 a = 1; extensions 2; } extend M { optional string b = 2; }";
    let schema = parse(Protobuf, text);
    assert_eq!(
        encode(&schema, "{}"),
        Err(Error::invalid("a: it is missing"))
    );
    assert_eq!(
        check(&schema, b"\0\x08\x01\x10\x01"),
        Err(Error::invalid("b: it has the wrong type"))
    );
    assert_eq!(
        check(&schema, b"\0\x08\x01\x1b\x08\x01\x1c"),
        Ok(()),
        "an unknown group"
    );
}

#[test]
fn a_number_comes_back_as_it_was_given_or_is_refused() {
    // The type in Avro and in Protobuf, the JSON that is given, and what comes back.
    let table = r#"
        double double -0.0 -0.0
        float float -0.0 -0.0
        double double 449.49106478873813 449.49106478873813
        double double 5e-324 5e-324
        double double "NaN" "NaN"
        float float "-Infinity" "-Infinity"
        float float 0.1 0.1
        float float 3.4028235e38 3.4028235e+38
        float float 1.00000017881393432617187499 1.0000001
        double double 9007199254740992 9007199254740992.0
        double double 9007199254740993 refused
        float float 16777217 refused
        float float 1e39 refused
        float float 1e-50 refused
        double double 1e309 refused
        int int32 2147483648 refused
        int int32 1.5 refused
        long int64 9223372036854775808 refused
        long int64 -9223372036854775809 refused
        long - -9223372036854775808 -9223372036854775808
        ["float","double"] - 0.123456789012 {"double":0.123456789012}
        ["double","long"] - 9007199254740993 {"long":9007199254740993}
        ["double","string"] - "NaN" {"string":"NaN"}
        - int64 9.007199254740993e15 "9007199254740993"
        - uint64 18446744073709551615 "18446744073709551615"
        - uint64 18446744073709551616 refused
        - uint32 -1 refused
        - float "1e39" refused
        - google.protobuf.DoubleValue -0.0 -0.0
        - google.protobuf.Value [9007199254740993] refused"#;
    for line in table.lines().skip(1) {
        let cells: Vec<_> = line.split_whitespace().collect();
        let expected = Some(cells[3].to_owned()).filter(|text| text != "refused");
        if cells[0] != "-" {
            let text = if cells[0].starts_with('[') {
                cells[0].to_owned()
            } else {
                format!("{:?}", cells[0])
            };
            assert_eq!(
                round_trip(&parse(Avro, &text), cells[2]).ok(),
                expected,
                "Avro: {line}"
            );
        }
        if cells[1] != "-" {
            let member = |json: &str| format!(r#"{{"a":{json}}}"#);
            let read = round_trip(&proto3(&format!("{} a = 1;", cells[1])), &member(cells[2]));
            assert_eq!(
                read.ok(),
                expected.as_deref().map(member),
                "Protobuf: {line}"
            );
        }
    }
    let text = r#"{"id": 123456789012345678901234567890, "price": 19.90}"#;
    assert_eq!(round_trip(&parse(Json, "{}"), text).as_deref(), Ok(text));
}

#[test]
fn repeated_occurrences_of_protobuf_fields_are_merged() {
    let schema =
        proto3("int32 n = 1; M m = 2; oneof o { M x = 3; int32 y = 4; } repeated int32 r = 5;");
    let merged = b"\0\x08\x01\x08\x02\x12\x02\x08\x03\x12\x02\x28\x04\x1a\x02\x08\x05\x20\x06\x1a\0\x28\x07\x2a\x01\x08";
    let expected = r#"{"n":2,"m":{"n":3,"r":[4]},"x":{"n":0,"r":[]},"r":[7,8]}"#;
    assert_eq!(decode(&schema, merged).as_deref(), Ok(expected));
    for wrong in [r#"{"x":{},"y":1}"#, r#"{"n":1,"n":2}"#, r#"{"z":1}"#] {
        assert!(encode(&schema, wrong).is_err(), "{wrong}");
    }
}

/// Every bit pattern but those of NaN, which JSON does not tell apart.
fn doubles_and_floats() -> impl Strategy<Value = (f64, f32)> {
    let bits = any::<(u64, u32)>()
        .prop_map(|(wide, narrow)| (f64::from_bits(wide), f32::from_bits(narrow)));
    bits.prop_filter("NaN", |(double, float)| !double.is_nan() && !float.is_nan())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn binary_values_are_the_same_after_a_conversion_to_json_and_back(
        (double, float) in doubles_and_floats(),
        (signed, unsigned) in any::<(i64, u64)>(),
        bytes in prop::collection::vec(any::<u8>(), 0..20),
        text in "(?s).{0,15}",
    ) {
        use prost_reflect::prost::encoding as wire;
        let field = |(index, of): (usize, &&str)| json!({ "name": format!("f{index}"), "type": of });
        let fields: Vec<_> = ["double", "float", "long", "bytes", "string"].iter().enumerate().map(field).collect();
        let avro = parse(Avro, &json!({ "type": "record", "name": "R", "fields": fields }).to_string());
        let mut record = [&double.to_le_bytes()[..], &float.to_le_bytes()].concat();
        wire::encode_varint(crate::wire::zigzag(signed), &mut record);
        for part in [&bytes[..], text.as_bytes()] {
            wire::encode_varint(2 * part.len() as u64, &mut record);
            record.extend(part);
        }
        prop_assert_eq!(encode(&avro, &decode(&avro, &record)?)?, record);

        let protobuf = parse(Protobuf, "message M { required double a = 1; required float b = 2; required sint64 c = 3;
            required uint64 d = 4; required bytes e = 5; required string f = 6; }");
        let mut record = vec![0];
        wire::double::encode(1, &double, &mut record);
        wire::float::encode(2, &float, &mut record);
        wire::sint64::encode(3, &signed, &mut record);
        wire::uint64::encode(4, &unsigned, &mut record);
        wire::bytes::encode(5, &bytes, &mut record);
        wire::string::encode(6, &text, &mut record);
        prop_assert_eq!(encode(&protobuf, &decode(&protobuf, &record)?)?, record);
    }

    #[test]
    fn damaged_schemas_cause_no_panic(format in prop::sample::select(&SchemaFormat::ALL[..]), edit in small_edit()) {
        fuzz::run_schema(format, &edit);
    }

    #[test]
    fn damaged_records_cause_no_panic(edit in small_edit()) {
        SchemaFormat::ALL.into_iter().for_each(|format| fuzz::run_record(format, &edit));
    }
}

/// An input of the fuzz targets that leaves most of the sample intact.
fn small_edit() -> impl Strategy<Value = Vec<u8>> {
    let byte = prop_oneof![
        any::<u8>(),
        prop::sample::select(&b"\0\x01\x02019ae-.,\" "[..])
    ];
    (any::<[u8; 2]>(), 0..3_u8, prop::collection::vec(byte, 0..3))
        .prop_map(|(position, removed, inserted)| [&position[..], &[removed], &inserted].concat())
}
