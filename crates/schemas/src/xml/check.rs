//! Checks a document against an XML schema, in one pass over its text.

use std::borrow::Cow;
use std::cell::Cell;

use super::content::{ContentPosition, next, next_named, start};
use super::model::{
    ANY_TYPE, QualifiedName, TypeId, WildcardProcessing, XmlSchema, XsdComplexType, XsdElement,
    XsdTerm, XsdType,
};
use super::reader::{StartTag, XmlEvent, XmlReader};
use super::simple::XsdSimpleType;
use crate::memory::MemoryAllowance;
use crate::{Error, Result, WorkBudget};

const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";
/// The copies of a text that may exist at once: with references replaced, joined, and with white space collapsed.
const TEXT_COPIES_MAX: usize = 8;

pub(crate) fn check(schema: &XmlSchema, text: &str, budget: &mut WorkBudget) -> Result<()> {
    let mut memory = MemoryAllowance::for_record(text.len());
    memory.take(TEXT_COPIES_MAX * text.len())?;
    let (reader, root) = XmlReader::open(text, budget)?;
    let mut checker = Checker {
        schema,
        reader,
        memory,
        budget,
    };
    let checked = checker.global(&root, WildcardProcessing::Strict);
    checked.map_err(|error| error.within(root.local))?;
    checker.reader.finish()
}

/// Each method that takes a tag is called right after the reader has returned that tag.
struct Checker<'a> {
    schema: &'a XmlSchema,
    reader: XmlReader<'a>,
    memory: MemoryAllowance,
    budget: &'a mut WorkBudget,
}

impl<'a> Checker<'a> {
    fn global(&mut self, tag: &StartTag<'_>, processing: WildcardProcessing) -> Result<()> {
        let (schema, space) = (self.schema, self.reader.namespace(tag.prefix)?);
        let declared = schema.roots.get(&paid_name(space, tag.local, self.budget)?);
        match (declared, processing) {
            (_, WildcardProcessing::Skip) | (None, WildcardProcessing::Lax) => {
                self.reader.skip_content(self.budget)
            }
            (Some(id), _) => self.element(tag, &schema.elements[*id]),
            (None, WildcardProcessing::Strict) => {
                Err(Error::invalid("the schema has no such element"))
            }
        }
    }

    fn element(&mut self, tag: &StartTag<'_>, element: &XsdElement) -> Result<()> {
        let (schema, plain) = (self.schema, XsdComplexType::default());
        let (complex, simple) = match &schema.types[self.type_of(tag, element.of)?] {
            XsdType::Any => return self.reader.skip_content(self.budget),
            XsdType::Simple(simple) => (&plain, Some(simple)),
            XsdType::Complex(complex) if complex.is_abstract => {
                return Err(Error::invalid("its type is abstract, so it needs xsi:type"));
            }
            XsdType::Complex(complex) => (&**complex, complex.text.as_ref()),
        };
        self.attributes(tag, complex)?;
        if matches!(self.xsi(tag, "nil").map(str::trim), Some("true" | "1")) {
            return self.nil_content(element);
        }
        let text = self.content(complex, simple.is_some())?;
        match simple {
            Some(simple) if !text.is_empty() || !element.has_default => {
                let fixed = element.fixed.as_deref().map(|fixed| simple.identity(fixed));
                self.value(&text, simple, fixed.as_deref())
            }
            _ => Ok(()),
        }
    }

    fn nil_content(&mut self, element: &XsdElement) -> Result<()> {
        loop {
            match self.reader.next(self.budget)? {
                XmlEvent::Text(text) if text.is_empty() => {}
                XmlEvent::End if element.is_nillable => return Ok(()),
                _ => {
                    return Err(Error::invalid(
                        "it is nil, and is not nillable or not empty",
                    ));
                }
            }
        }
    }

    /// The declared type, or the one derived from it that `xsi:type` names.
    fn type_of(&mut self, tag: &StartTag<'_>, declared: TypeId) -> Result<TypeId> {
        let Some(text) = self.xsi(tag, "type").filter(|_| declared != ANY_TYPE) else {
            return Ok(declared);
        };
        let (prefix, local) = text.trim().split_once(':').unwrap_or(("", text.trim()));
        let named = match self.reader.namespace(prefix) {
            Ok(space) => self
                .schema
                .named_types
                .get(&paid_name(space, local, self.budget)?),
            Err(_undeclared) => None,
        };
        let mut ancestor = named.copied();
        while let Some(id) = ancestor.filter(|id| *id != declared) {
            self.budget.spend(1)?;
            ancestor = match &self.schema.types[id] {
                XsdType::Complex(complex) => Some(complex.base),
                XsdType::Any | XsdType::Simple(_) => None,
            };
        }
        match (ancestor.and(named), &self.schema.types[declared]) {
            (Some(id), _) => Ok(*id),
            // What a derived simple type allows, its base does.
            (None, XsdType::Simple(_)) => Ok(declared),
            (None, _) => Err(Error::invalid("xsi:type is not derived from its type")),
        }
    }

    /// The value of `xsi:type` or `xsi:nil`.
    fn xsi<'g>(&self, tag: &'g StartTag<'_>, local: &str) -> Option<&'g str> {
        let mut named = tag.attributes.iter().filter(|given| given.local == local);
        let found = named.find(|given| self.reader.attribute_namespace(given) == Ok(XSI));
        found.map(|given| &*given.value)
    }

    fn attributes(&mut self, tag: &StartTag<'_>, complex: &XsdComplexType) -> Result<()> {
        for given in &tag.attributes {
            let space = self.reader.attribute_namespace(given)?;
            if space == XSI {
                continue;
            }
            let name = paid_name(space, given.local, self.budget)?;
            let wildcard = complex.any_attribute.as_ref();
            let checked = match complex.attributes.get(&name) {
                Some(declared) => self.value(&given.value, &declared.of, declared.fixed.as_deref()),
                None if wildcard.is_some_and(|wildcard| wildcard.allows(space)) => Ok(()),
                None => Err(Error::invalid("the schema has no such attribute")),
            };
            checked.map_err(|error| error.within(given.local))?;
        }
        self.budget.spend(complex.attributes.len() / 4)?;
        for (name, _) in complex
            .attributes
            .iter()
            .filter(|(_, declared)| declared.is_required)
        {
            self.budget.spend(1 + tag.attributes.len() / 8)?;
            let mut named = tag
                .attributes
                .iter()
                .filter(|given| given.local == name.local);
            if !named.any(|given| self.reader.attribute_namespace(given) == Ok(&*name.space)) {
                return Err(Error::invalid("the attribute is missing").within(&name.local));
            }
        }
        Ok(())
    }

    fn value(&mut self, text: &str, of: &XsdSimpleType, fixed: Option<&str>) -> Result<()> {
        self.budget.spend_bytes(fixed.map_or(0, str::len))?;
        match of.refuses(text, self.budget)? {
            Some(reason) => Err(Error::Invalid(reason)),
            None if fixed.is_some_and(|fixed| fixed != of.identity(text)) => {
                Err(Error::invalid("it is not the fixed value"))
            }
            None => Ok(()),
        }
    }

    /// Checks the children of an element, up to its end. Returns its text if it has simple content.
    fn content(&mut self, complex: &XsdComplexType, is_simple: bool) -> Result<Cow<'a, str>> {
        let (mut text, mut positions, mut held_bytes) =
            (Cow::from(""), vec![start(complex.children)], 0);
        loop {
            match self.reader.next(self.budget)? {
                XmlEvent::Text(part) if is_simple && text.is_empty() => text = part,
                XmlEvent::Text(part) if is_simple => text.to_mut().push_str(&part),
                XmlEvent::Text(part) if complex.is_mixed || part.trim_ascii().is_empty() => {}
                XmlEvent::Text(_) => return Err(Error::invalid("it must not contain text")),
                XmlEvent::Start(child) => {
                    let checked = self.child(&child, &mut positions, &mut held_bytes);
                    checked.map_err(|error| error.within(child.local))?;
                }
                XmlEvent::End => break,
            }
        }
        self.end_of_content(&positions)?;
        self.memory.release(held_bytes);
        Ok(text)
    }

    /// Checks a child and moves the positions past it. `held_bytes` is the memory that was taken for the positions.
    fn child(
        &mut self,
        child: &StartTag<'_>,
        positions: &mut Vec<ContentPosition>,
        held_bytes: &mut usize,
    ) -> Result<()> {
        let schema = self.schema;
        let name = (self.reader.namespace(child.prefix)?, child.local);
        let next = next_named(schema, positions, Some(name), &mut self.memory, self.budget)?;
        let term = next
            .moves
            .first()
            .map(|(id, _)| &schema.particles[*id].term);
        *positions = next.moves.into_iter().map(|(_, after)| after).collect();
        self.memory
            .release(std::mem::replace(held_bytes, next.size_bytes));
        match term {
            Some(XsdTerm::Element(id)) => self.element(child, &schema.elements[*id]),
            Some(XsdTerm::Any(wildcard)) => self.global(child, wildcard.processing),
            _ => Err(Error::invalid("this element is not expected here")),
        }
    }

    fn end_of_content(&mut self, positions: &[ContentPosition]) -> Result<()> {
        let schema = self.schema;
        if next_named(schema, positions, None, &mut self.memory, self.budget)?.may_end {
            return Ok(());
        }
        // Optional elements may come before the required one, so the last candidate is named.
        let last = Cell::new(None);
        let note = |term: &XsdTerm| {
            if let XsdTerm::Element(id) = term {
                last.set(Some(*id));
            }
            false
        };
        next(schema, positions, &note, self.budget)?;
        Err(match last.get() {
            Some(id) => Error::invalid("it is missing").within(&schema.elements[id].name.local),
            None => Error::invalid("an element is missing"),
        })
    }
}

fn paid_name(space: &str, local: &str, budget: &mut WorkBudget) -> Result<QualifiedName> {
    budget.spend_bytes(space.len())?;
    Ok(QualifiedName::new(Some(space), local))
}
