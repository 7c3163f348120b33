use crate::SchemaFormat::Xml;
use crate::testing::{check, dependency, error, evolutions, parse};
use crate::{Error, ParsedSchema};

/// With the namespace of XML Schema as the default one.
fn schema(body: &str) -> String {
    format!(
        "<schema xmlns='http://www.w3.org/2001/XMLSchema' xmlns:t='urn:t' targetNamespace='urn:t'>{body}</schema>"
    )
}

fn with_content(content: &str) -> String {
    schema(&format!(
        "<element name='r'><complexType>{content}</complexType></element>"
    ))
}

fn with_value(restriction: &str) -> String {
    schema(&format!(
        "<element name='r'><simpleType><restriction base={restriction}</restriction></simpleType></element>"
    ))
}

fn root(content: &str) -> String {
    format!(
        "<t:r xmlns:t='urn:t' xmlns:xsi='http://www.w3.org/2001/XMLSchema-instance'>{content}</t:r>"
    )
}

#[test]
fn a_version_may_follow_if_it_allows_all_documents() {
    let table = "
        <sequence><element name='a'/></sequence> | <sequence><element name='a'/><element name='b' minOccurs='0'/></sequence> | ok | ELEMENT_NOT_ALLOWED
        <sequence><element name='a'/></sequence> | <sequence><element name='a'/><element name='b'/></sequence> | REQUIRED_ELEMENT_ADDED | ELEMENT_NOT_ALLOWED
        <sequence><element name='a'/><element name='b'/></sequence> | <all><element name='b'/><element name='a'/></all> | ok | ELEMENT_NOT_ALLOWED
        <sequence><element name='a' maxOccurs='500'/></sequence> | <choice maxOccurs='unbounded'><element name='a'/></choice> | ok | ELEMENT_NOT_ALLOWED
        <sequence><element name='a'/></sequence> | <sequence><any processContents='lax'/></sequence> | ok | ELEMENT_NOT_ALLOWED
        <all><element name='a'/></all> | <all><element name='a' minOccurs='0'/></all> | ok | REQUIRED_ELEMENT_ADDED
        <all><element name='a' type='int'/></all> | <all><element name='a' type='long'/></all> | ok | TYPE_NARROWED
        <all><element name='a'/></all> | <all><element name='a' nillable='true'/></all> | ok | NILLABLE_REMOVED
        <choice maxOccurs='9999999999'><element name='a'/></choice> | <choice maxOccurs='unbounded'><element name='a'/></choice> | ok | ok
        <sequence/> | <attribute name='a'/> | ok | ATTRIBUTE_REMOVED
        <attribute name='a' use='required'/> | <attribute name='a'/> | ok | REQUIRED_ATTRIBUTE_ADDED
        <sequence><element ref='t:r' minOccurs='0'/></sequence> | <sequence><element ref='t:r' minOccurs='0' maxOccurs='2'/></sequence> | ok | ELEMENT_NOT_ALLOWED";
    evolutions(Xml, with_content, table);
    let table = "
        'date'> | 'string'> | ok | TYPE_NARROWED
        'positiveInteger'> | 'decimal'><minExclusive value='0'/> | ok | TYPE_NARROWED
        'string'><enumeration value='a'/> | 'string'><enumeration value='a'/><enumeration value='b'/> | ok | TYPE_NARROWED
        'string'><maxLength value='3'/> | 'string'><maxLength value='4'/> | ok | TYPE_NARROWED
        'string'><pattern value='a'/> | 'string'><pattern value='a'/><pattern value='b'/> | ok | TYPE_NARROWED";
    evolutions(Xml, with_value, table);
}

#[test]
fn values_are_checked_by_their_types_and_facets() {
    for (restriction, good, bad) in [
        ("'int'>", " +2147483647 ", "2147483648"),
        ("'decimal'><fractionDigits value='2'/>", "1.250", "1.255"),
        ("'decimal'><minExclusive value='-1.5'/>", "-1.49", "-1.50"),
        ("'double'><maxInclusive value='1e3'/>", "-INF", "1001"),
        ("'date'>", "2024-02-29Z", "2026-02-29"),
        ("'duration'>", "PT1.5S", "P1YT"),
        ("'boolean'>", "1", "True"),
        ("'token'><length value='3'/>", " a\n ñ", "abcd"),
        ("'hexBinary'><length value='1'/>", "0A", "0A0B"),
        (r"'string'><pattern value='\d{2}[A-Z]'/>", "12A", "12AB"),
    ] {
        let schema = parse(Xml, &with_value(restriction));
        assert_eq!(check(&schema, root(good)), Ok(()), "{restriction}");
        assert!(check(&schema, root(bad)).is_err(), "{restriction}");
    }
}

#[test]
fn a_document_is_refused_with_the_place_of_its_mistake() {
    let base = "<complexType name='Base'><sequence><element name='id' type='int'/></sequence></complexType>
        <complexType name='More'><complexContent><extension base='t:Base'><attribute name='n' use='required'/>
        </extension></complexContent></complexType>";
    let text =
        with_content("<sequence><element name='item' type='t:Base' maxOccurs='2'/></sequence>");
    let schema = ParsedSchema::parse(Xml, &text, &[dependency("base.xsd", &schema(base))]).unwrap();
    assert_eq!(
        check(
            &schema,
            root("<item><id>1</id></item><item xsi:type='t:More' n=''><id>2</id></item>")
        ),
        Ok(())
    );
    for (content, reason) in [
        (
            "<item><id>x</id></item>",
            "r: item: id: it is not a valid integer",
        ),
        ("<item/>", "r: item: id: it is missing"),
        (
            "<item n=''><id>1</id></item>",
            "r: item: n: the schema has no such attribute",
        ),
        (
            "<item xsi:type='t:More'><id>1</id></item>",
            "r: item: n: the attribute is missing",
        ),
        (
            &"<item><id>1</id></item>".repeat(3),
            "r: item: this element is not expected here",
        ),
    ] {
        assert_eq!(check(&schema, root(content)), Err(Error::invalid(reason)));
    }
}

#[test]
fn entities_circles_and_deep_documents_are_refused() {
    let any = parse(Xml, &schema("<element name='r'/>"));
    assert!(
        check(
            &any,
            format!("<!DOCTYPE r [<!ENTITY a 'b'>]>{}", root("&a;"))
        )
        .is_err()
    );
    assert_eq!(
        check(&any, root(&"<a b='/>'><!-- </a> -->".repeat(10_000))),
        Err(Error::too_deep().within("r"))
    );
    for circle in [
        "<simpleType name='a'><restriction base='t:a'/></simpleType>",
        "<group name='g'><sequence><group ref='t:g'/></sequence></group>",
        "<attributeGroup name='g'><attributeGroup ref='t:g'/></attributeGroup>",
    ] {
        assert!(
            error(Xml, &schema(circle)).contains("is circular"),
            "{circle}"
        );
    }
    assert!(
        error(Xml, &schema("<element name='r' type='strng'/>"))
            .contains("strng: the type is neither")
    );
}

#[test]
fn normalising_drops_comments_spaces_and_the_order_of_attributes() {
    let texts = [
        "<element name='r' type='int'/>",
        "\r\n <!-- c --><element type=\"int\"  name='r'></element>",
    ];
    let [one, other] = texts.map(|it| parse(Xml, &schema(it)).canonical(true));
    assert_eq!(one, other);
    assert_eq!(parse(Xml, &one).canonical(true), one);
}
