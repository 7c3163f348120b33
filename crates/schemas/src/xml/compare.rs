//! Whether a reader's XML schema allows every document that a writer's allows.
//!
//! Content models are compared by what they allow, not by how they are written: the two automata are run side by side.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use super::content::{ContentPosition, next, start, takes};
use super::model::{
    ElementId, ParticleId, TypeId, XmlSchema, XsdComplexType, XsdParticle, XsdTerm, XsdType,
};
use super::simple::XsdSimpleType;
use crate::Result;
use crate::findings::CompatibilityFindings;

pub(crate) fn compare(
    reader: &XmlSchema,
    writer: &XmlSchema,
    findings: &mut CompatibilityFindings<'_>,
) -> Result<()> {
    let mut comparison = Comparison {
        reader,
        writer,
        findings,
    };
    for (name, written) in &writer.roots {
        match reader.roots.get(name) {
            Some(read) => comparison.elements(*read, *written)?,
            None => comparison.lacks(&name.local, "ELEMENT_REMOVED", "element"),
        }
    }
    // Documents may name a derived type in `xsi:type`.
    for (name, written) in &writer.named_types {
        if matches!(&writer.types[*written], XsdType::Complex(it) if matches!(writer.types[it.base], XsdType::Complex(_)))
        {
            match reader.named_types.get(name) {
                Some(read) => comparison.types(*read, *written)?,
                None => comparison.lacks(&name.local, "TYPE_REMOVED", "derived type"),
            }
        }
    }
    Ok(())
}

struct Comparison<'a, 'b> {
    reader: &'a XmlSchema,
    writer: &'a XmlSchema,
    findings: &'a mut CompatibilityFindings<'b>,
}

impl Comparison<'_, '_> {
    fn elements(&mut self, read: ElementId, written: ElementId) -> Result<()> {
        let (read, written) = (&self.reader.elements[read], &self.writer.elements[written]);
        self.findings.enter(&written.name.local);
        if written.is_nillable && !read.is_nillable {
            self.findings.add(
                "NILLABLE_REMOVED",
                "the writer allows xsi:nil, and the reader does not",
            );
        }
        if read.fixed.is_some() && read.fixed != written.fixed {
            self.findings.add(
                "FIXED_VALUE_CHANGED",
                "the reader allows only its fixed value",
            );
        }
        self.types(read.of, written.of)?;
        self.findings.leave();
        Ok(())
    }

    fn types(&mut self, read: TypeId, written: TypeId) -> Result<()> {
        if !self.findings.begin((read, written))? {
            return Ok(());
        }
        match (
            as_complex(&self.reader.types[read]),
            as_complex(&self.writer.types[written]),
        ) {
            (None, _) => {}
            (Some(_), None) => self
                .findings
                .add("TYPE_NARROWED", "the writer allows any content"),
            (Some(read), Some(written)) => {
                self.attributes(&read, &written)?;
                self.text(&read, &written)?;
                self.children(read.children, written.children)?;
            }
        }
        self.findings.end();
        Ok(())
    }

    fn attributes(&mut self, read: &XsdComplexType, written: &XsdComplexType) -> Result<()> {
        self.findings
            .budget
            .spend(read.attributes.len() + written.attributes.len())?;
        for (name, new) in &read.attributes {
            let old = written.attributes.get(name);
            self.findings.enter(&format!("@{}", name.local));
            if new.is_required && !old.is_some_and(|it| it.is_required) {
                let description = "the writer may leave it out, and the reader requires it";
                self.findings.add("REQUIRED_ATTRIBUTE_ADDED", description);
            }
            match old {
                Some(old) if new.fixed.is_some() && new.fixed != old.fixed => {
                    self.findings.add(
                        "FIXED_VALUE_CHANGED",
                        "the reader allows only its fixed value",
                    );
                }
                Some(old) => self.values(&new.of, &old.of)?,
                None if (written.any_attribute.as_ref())
                    .is_some_and(|it| it.allows(&name.space)) =>
                {
                    self.values(&new.of, &XsdSimpleType::any())?;
                }
                None => {}
            }
            self.findings.leave();
        }
        let wildcard = read.any_attribute.as_ref();
        for name in written
            .attributes
            .keys()
            .filter(|it| !read.attributes.contains_key(it))
        {
            if !wildcard.is_some_and(|it| it.allows(&name.space)) {
                self.lacks(
                    &format!("@{}", name.local),
                    "ATTRIBUTE_REMOVED",
                    "attribute",
                );
            }
        }
        if (written.any_attribute.as_ref())
            .is_some_and(|old| !wildcard.is_some_and(|it| it.covers(old)))
        {
            self.lacks("@*", "WILDCARD_REMOVED", "wildcard");
        }
        Ok(())
    }

    fn text(&mut self, read: &XsdComplexType, written: &XsdComplexType) -> Result<()> {
        match (&read.text, &written.text) {
            (Some(read), Some(written)) => self.values(read, written)?,
            (Some(read), None) if written.is_mixed => self.values(read, &XsdSimpleType::any())?,
            (Some(read), None) if read.refuses("", self.findings.budget)?.is_some() => {
                self.findings.add(
                    "TYPE_CHANGED",
                    "the reader requires text content, and the writer has none",
                );
            }
            (None, old) if !read.is_mixed && (old.is_some() || written.is_mixed) => {
                self.findings.add(
                    "TYPE_CHANGED",
                    "the writer has text content, and the reader allows none",
                );
            }
            _ => {}
        }
        Ok(())
    }

    fn values(&mut self, read: &XsdSimpleType, written: &XsdSimpleType) -> Result<()> {
        if !read.includes(written, self.findings.budget)? {
            self.findings.add(
                "TYPE_NARROWED",
                "the reader does not allow every value of the writer",
            );
        }
        Ok(())
    }

    fn children(&mut self, read: Option<ParticleId>, written: Option<ParticleId>) -> Result<()> {
        let (reader, writer) = (self.reader, self.writer);
        if let (Some(read), Some(written)) = (unordered(reader, read), unordered(writer, written)) {
            return self.in_any_order(&read, &written);
        }
        let mut pairs = Vec::new();
        if let (Some(read), Some(written)) = (read, written)
            && self.has_shape_of(read, written, &mut pairs)?
        {
            return pairs
                .into_iter()
                .try_for_each(|(new, old)| self.elements(new, old));
        }
        self.side_by_side(read, written)
    }

    /// Whether the reader's particle is the writer's with wider counts and further optional parts, as most new versions are.
    /// That takes one pass. `pairs` gets the elements that belong together.
    fn has_shape_of(
        &mut self,
        read: ParticleId,
        written: ParticleId,
        pairs: &mut Vec<(ElementId, ElementId)>,
    ) -> Result<bool> {
        self.findings.budget.spend(1)?;
        let (reader, writer) = (self.reader, self.writer);
        let (new, old) = (&reader.particles[read], &writer.particles[written]);
        if new.min > old.min || new.max < old.max {
            return Ok(false);
        }
        let (parts, mut left) = match (&new.term, &old.term) {
            (XsdTerm::Sequence(new), XsdTerm::Sequence(old))
            | (XsdTerm::Choice(new), XsdTerm::Choice(old)) => (new, &old[..]),
            (XsdTerm::Element(read), XsdTerm::Element(written)) => {
                pairs.push((*read, *written));
                return Ok(reads(reader, &new.term, writer, &old.term));
            }
            (new, old) => return Ok(reads(reader, new, writer, old)),
        };
        for part in parts {
            let before = pairs.len();
            match left.split_first() {
                Some((first, rest)) if self.has_shape_of(*part, *first, pairs)? => left = rest,
                _ if reader.particles[*part].is_optional()
                    || matches!(new.term, XsdTerm::Choice(_)) =>
                {
                    pairs.truncate(before);
                }
                _ => return Ok(false),
            }
        }
        Ok(left.is_empty())
    }

    fn side_by_side(
        &mut self,
        read: Option<ParticleId>,
        written: Option<ParticleId>,
    ) -> Result<()> {
        let (reader, writer) = (self.reader, self.writer);
        // Each is a position of the writer, and all positions that the same elements lead the reader to.
        let mut waiting: Vec<(ContentPosition, Vec<ContentPosition>)> =
            vec![(start(written), vec![start(read)])];
        let (mut seen, mut pairs) = (HashSet::new(), BTreeSet::new());
        while let Some((position, positions)) = waiting.pop() {
            let sent = next(writer, &[position], &|_| true, self.findings.budget)?;
            if sent.may_end && !next(reader, &positions, &|_| false, self.findings.budget)?.may_end
            {
                let description = "the reader requires an element that the writer may leave out";
                self.findings.add("REQUIRED_ELEMENT_ADDED", description);
                return Ok(());
            }
            for (id, after) in sent.moves {
                let old = &writer.particles[id].term;
                let is_wanted = |new: &XsdTerm| reads(reader, new, writer, old);
                let moves = next(reader, &positions, &is_wanted, self.findings.budget)?.moves;
                match (
                    moves.first().map(|(id, _)| &reader.particles[*id].term),
                    old,
                ) {
                    (Some(XsdTerm::Element(new)), XsdTerm::Element(old)) => {
                        pairs.insert((*new, *old));
                    }
                    (Some(_), _) => {}
                    (None, _) => {
                        let name = match old {
                            XsdTerm::Element(id) => &writer.elements[*id].name.local,
                            _ => "*",
                        };
                        let description =
                            "the reader does not allow this element where the writer does";
                        self.findings
                            .add_at(name, "ELEMENT_NOT_ALLOWED", description);
                        return Ok(());
                    }
                }
                let state = (
                    after,
                    moves
                        .into_iter()
                        .map(|(_, after)| after)
                        .collect::<Vec<_>>(),
                );
                self.findings.budget.spend(8)?;
                waiting.extend(seen.insert(state.clone()).then_some(state));
            }
        }
        pairs
            .into_iter()
            .try_for_each(|(new, old)| self.elements(new, old))
    }

    /// An `all` of 30 elements has a billion positions, so these are compared element by element.
    fn in_any_order(&mut self, read: &[Member<'_>], written: &[Member<'_>]) -> Result<()> {
        let (reader, writer) = (self.reader, self.writer);
        self.findings.budget.spend(read.len() * written.len() / 2)?;
        let is_same = |new: &Member<'_>, old: &Member<'_>| {
            reader.elements[new.0].name == writer.elements[old.0].name
        };
        for old in written {
            match read.iter().find(|new| is_same(new, old)) {
                Some(new) if new.1.max >= old.1.max => self.elements(new.0, old.0)?,
                _ => self.lacks(
                    &writer.elements[old.0].name.local,
                    "ELEMENT_NOT_ALLOWED",
                    "element",
                ),
            }
        }
        for new in read.iter().filter(|it| it.1.min > 0) {
            if !written
                .iter()
                .any(|old| is_same(new, old) && old.1.min >= new.1.min)
            {
                let description = "the writer may leave it out, and the reader requires it";
                self.findings.add_at(
                    &reader.elements[new.0].name.local,
                    "REQUIRED_ELEMENT_ADDED",
                    description,
                );
            }
        }
        Ok(())
    }

    fn lacks(&mut self, name: &str, kind: &'static str, what: &str) {
        self.findings
            .add_at(name, kind, format_args!("the reader lacks this {what}"));
    }
}

type Member<'s> = (ElementId, &'s XsdParticle);

/// The elements of a content model that is one `all`.
fn unordered(schema: &XmlSchema, content: Option<ParticleId>) -> Option<Vec<Member<'_>>> {
    let whole = &schema.particles[content?];
    let member = |id: &ParticleId| match &schema.particles[*id] {
        particle @ XsdParticle {
            term: XsdTerm::Element(id),
            ..
        } => Some((*id, particle)),
        _ => None,
    };
    match &whole.term {
        _ if whole.max != 1 || (whole.min == 0 && !whole.may_be_empty) => None,
        XsdTerm::All(parts) => parts.iter().map(member).collect(),
        XsdTerm::Sequence(parts) if parts.len() == 1 => unordered(schema, parts.first().copied()),
        _ => None,
    }
}

/// Whether the reader's term takes every element that the writer's does.
fn reads(reader: &XmlSchema, new: &XsdTerm, writer: &XmlSchema, old: &XsdTerm) -> bool {
    match (new, old) {
        (_, XsdTerm::Element(id)) => {
            let name = &writer.elements[*id].name;
            takes(reader, new, &name.space, &name.local)
        }
        (XsdTerm::Any(new), XsdTerm::Any(old)) => new.covers(old),
        _ => false,
    }
}

/// A simple type as a complex one without attributes; `None` for the type that allows everything.
fn as_complex(of: &XsdType) -> Option<Arc<XsdComplexType>> {
    match of {
        XsdType::Any => None,
        XsdType::Simple(simple) => Some(Arc::new(XsdComplexType {
            text: Some(Arc::clone(simple)),
            ..XsdComplexType::default()
        })),
        XsdType::Complex(complex) => Some(Arc::clone(complex)),
    }
}
