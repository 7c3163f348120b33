//! Checks a document against an XML schema.

use roxmltree::Node;

use super::content::{next, start, takes};
use super::document;
use super::model::{ANY_TYPE, Complex, Element, Name, Processing, Schema, Term, Type, TypeId};
use super::simple::Simple;
use crate::{Budget, Error, Result};

const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";

pub(crate) fn check(schema: &Schema, text: &str, budget: &mut Budget) -> Result<()> {
    let document = document::read(text)?;
    let root = document.root_element();
    let checked = Checker { schema, budget }.global(root, Processing::Strict);
    checked.map_err(|it| it.within(root.tag_name().name()))
}

struct Checker<'a> {
    schema: &'a Schema,
    budget: &'a mut Budget,
}

impl Checker<'_> {
    fn global(&mut self, node: Node<'_, '_>, processing: Processing) -> Result<()> {
        let name = self.name(node.tag_name().namespace(), node.tag_name().name())?;
        match (self.schema.roots.get(&name), processing) {
            (_, Processing::Skip) | (None, Processing::Lax) => Ok(()),
            (Some(id), _) => self.element(node, &self.schema.elements[*id]),
            (None, Processing::Strict) => Err(Error::invalid("the schema has no such element")),
        }
    }

    fn element(&mut self, node: Node<'_, '_>, element: &Element) -> Result<()> {
        let (schema, plain) = (self.schema, Complex::default());
        let (complex, simple) = match &schema.types[self.type_of(node, element.of)?] {
            Type::Any => return Ok(()),
            Type::Simple(simple) => (&plain, Some(simple)),
            Type::Complex(complex) if complex.is_abstract => {
                return Err(Error::invalid("its type is abstract, so it needs xsi:type"));
            }
            Type::Complex(complex) => (&**complex, complex.text.as_ref()),
        };
        self.attributes(node, complex)?;
        let texts = node.children().filter(Node::is_text);
        let text: String = texts.filter_map(|it| it.text()).collect();
        let is_empty = text.is_empty() && node.first_element_child().is_none();
        if matches!(
            node.attribute((XSI, "nil")).map(str::trim),
            Some("true" | "1")
        ) {
            let reason = "it is nil, and is not nillable or not empty";
            return (element.is_nillable && is_empty)
                .then_some(())
                .ok_or_else(|| Error::invalid(reason));
        }
        match simple {
            Some(_) if is_empty && element.has_default => {}
            Some(simple) => {
                let fixed = element.fixed.as_deref().map(|it| simple.identity(it));
                self.value(&text, simple, fixed.as_deref())?;
            }
            None if complex.is_mixed || text.trim_ascii().is_empty() => {}
            None => return Err(Error::invalid("it may have no text")),
        }
        self.children(node, complex)
    }

    /// The declared type, or the one derived from it that `xsi:type` names.
    fn type_of(&mut self, node: Node<'_, '_>, declared: TypeId) -> Result<TypeId> {
        let Some(text) = node
            .attribute((XSI, "type"))
            .filter(|_| declared != ANY_TYPE)
        else {
            return Ok(declared);
        };
        let named = Name::resolve(text, node).and_then(|it| self.schema.named_types.get(&it));
        let mut ancestor = named.copied();
        while let Some(id) = ancestor.filter(|id| *id != declared) {
            self.budget.spend(1)?;
            ancestor = match &self.schema.types[id] {
                Type::Complex(complex) => Some(complex.base),
                Type::Any | Type::Simple(_) => None,
            };
        }
        match (ancestor.and(named), &self.schema.types[declared]) {
            (Some(id), _) => Ok(*id),
            // What a derived simple type allows, its base does.
            (None, Type::Simple(_)) => Ok(declared),
            (None, _) => Err(Error::invalid("xsi:type is not derived from its type")),
        }
    }

    fn attributes(&mut self, node: Node<'_, '_>, complex: &Complex) -> Result<()> {
        for given in node.attributes().filter(|it| it.namespace() != Some(XSI)) {
            let name = self.name(given.namespace(), given.name())?;
            let checked = match complex.attributes.get(&name) {
                Some(declared) => {
                    self.value(given.value(), &declared.of, declared.fixed.as_deref())
                }
                None if (complex.any_attribute.as_ref())
                    .is_some_and(|it| it.allows(&name.space)) =>
                {
                    Ok(())
                }
                None => Err(Error::invalid("the schema has no such attribute")),
            };
            checked.map_err(|it| it.within(given.name()))?;
        }
        self.budget.spend(complex.attributes.len())?;
        for (name, _) in complex.attributes.iter().filter(|(_, it)| it.is_required) {
            if !node
                .attributes()
                .any(|it| name.is(it.namespace().unwrap_or_default(), it.name()))
            {
                return Err(Error::invalid("the attribute is missing").within(&name.local));
            }
        }
        Ok(())
    }

    fn value(&mut self, text: &str, of: &Simple, fixed: Option<&str>) -> Result<()> {
        self.budget.spend_bytes(fixed.map_or(0, str::len))?;
        match of.refuses(text, self.budget)? {
            Some(reason) => Err(Error::Invalid(reason)),
            None if fixed.is_some_and(|it| it != of.identity(text)) => {
                Err(Error::invalid("it is not the fixed value"))
            }
            None => Ok(()),
        }
    }

    fn children(&mut self, node: Node<'_, '_>, complex: &Complex) -> Result<()> {
        let (schema, mut positions) = (self.schema, vec![start(complex.children)]);
        for child in node.children().filter(Node::is_element) {
            let name = child.tag_name();
            let space = name.namespace().unwrap_or_default();
            let is_wanted = |term: &Term| takes(schema, term, space, name.name());
            let moves = next(schema, &positions, &is_wanted, self.budget)?.moves;
            let checked = match moves.first().map(|(id, _)| &schema.particles[*id].term) {
                Some(Term::Element(id)) => self.element(child, &schema.elements[*id]),
                Some(Term::Any(wildcard)) => self.global(child, wildcard.processing),
                _ => Err(Error::invalid("this element is not expected here")),
            };
            checked.map_err(|it| it.within(name.name()))?;
            positions = moves.into_iter().map(|(_, after)| after).collect();
        }
        if next(schema, &positions, &|_| false, self.budget)?.may_end {
            return Ok(());
        }
        let moves = next(schema, &positions, &|_| true, self.budget)?.moves;
        Err(
            match moves.last().map(|(id, _)| &schema.particles[*id].term) {
                Some(Term::Element(id)) => {
                    Error::invalid("it is missing").within(&schema.elements[*id].name.local)
                }
                _ => Error::invalid("an element is missing"),
            },
        )
    }

    fn name(&mut self, space: Option<&str>, local: &str) -> Result<Name> {
        self.budget.spend_bytes(space.map_or(0, str::len))?;
        Ok(Name::new(space, local))
    }
}
