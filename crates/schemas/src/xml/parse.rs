//! Turns the documents of an XML schema into its model. A `schemaLocation` is only ever the name of a dependency.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use roxmltree::Node;

use super::document;
use super::group_index::GroupIndex;
use super::model::{
    ANY_TYPE, ElementId, ParticleId, QualifiedName, TypeId, WildcardProcessing, XS, XmlSchema,
    XsdAttribute, XsdComplexType, XsdElement, XsdParticle, XsdTerm, XsdType, XsdWildcard,
};
use super::parse_simple::{built_in, restrict};
use super::simple::{SimpleTypeVariety, XsdSimpleType};
use crate::pattern::PatternCompiler;
use crate::{Error, Result, SchemaDependency, WorkBudget};

/// Of definitions that are made of each other. A definition that is made of itself ends here, too.
const NESTING_MAX: usize = 64;
/// Groups and base types are copied where they are used. A step stands for about 100 bytes.
const STEPS: usize = 500_000;
const NAME_BYTES_MAX: usize = 1000;

pub(crate) fn parse(text: &str, dependencies: &[SchemaDependency]) -> Result<XmlSchema> {
    let own = document::read(text)?;
    let others = dependencies.iter();
    let others = others.map(|it| document::read(&it.text).map_err(|error| error.within(&it.name)));
    let others = others.collect::<Result<Vec<_>>>()?;
    let mut parser = Parser {
        schema: XmlSchema::default(),
        globals: BTreeMap::new(),
        substitutes: HashMap::new(),
        spaces: HashMap::new(),
        types: HashMap::new(),
        built: HashMap::new(),
        waiting: Vec::new(),
        patterns: PatternCompiler::default(),
        budget: WorkBudget::new(STEPS),
        depth: 0,
    };
    parser.schema.types.push(XsdType::Any);
    let space = own
        .root_element()
        .attribute("targetNamespace")
        .unwrap_or_default();
    let included = children(own.root_element()).filter(|it| kind(*it) == "include");
    let included: Vec<_> = included
        .filter_map(|it| it.attribute("schemaLocation"))
        .collect();
    parser.collect(own.root_element(), "")?;
    for (dependency, other) in dependencies.iter().zip(&others) {
        // A schema without a namespace takes that of the one that includes it.
        let around = if included.contains(&dependency.name.as_str()) {
            space
        } else {
            ""
        };
        parser.collect(other.root_element(), around)?;
    }
    parser.build_all()?;
    let groups = GroupIndex::of_all_particles(&parser.schema);
    let index_bytes: usize = groups.iter().map(GroupIndex::size_bytes).sum();
    let mut roots = children(own.root_element()).filter(|it| kind(*it) == "element");
    Ok(XmlSchema {
        first_root: roots.find_map(|it| it.attribute("name")).map(str::to_owned),
        text: text.replace("\r\n", "\n"),
        normalised: document::normalise(&own),
        size_bytes: parser.patterns.report.size_bytes
            + index_bytes
            + 100 * (STEPS - parser.budget.left()),
        groups,
        patterns: parser.patterns.report,
        ..parser.schema
    })
}

struct Parser<'a> {
    schema: XmlSchema,
    /// By kind and name. Simple and complex types are both of the kind `type`.
    globals: BTreeMap<(&'a str, QualifiedName), Node<'a, 'a>>,
    /// The elements that may stand for an element.
    substitutes: HashMap<QualifiedName, Vec<Node<'a, 'a>>>,
    /// The namespace of each document, by its root.
    spaces: HashMap<Node<'a, 'a>, Arc<str>>,
    types: HashMap<Node<'a, 'a>, TypeId>,
    /// Global elements, and the particles of groups.
    built: HashMap<Node<'a, 'a>, usize>,
    /// Elements that have no type yet, since a type may contain an element of itself.
    waiting: Vec<(ElementId, Node<'a, 'a>)>,
    patterns: PatternCompiler,
    budget: WorkBudget,
    depth: usize,
}

impl<'a> Parser<'a> {
    fn collect(&mut self, root: Node<'a, 'a>, around: &str) -> Result<()> {
        if !root.has_tag_name((XS, "schema")) {
            return Err(Error::invalid(format_args!(
                "its root is not \"schema\" of {XS}"
            )));
        }
        let space = root.attribute("targetNamespace").unwrap_or(around);
        let declared = root.descendants().flat_map(|it| it.namespaces());
        if declared
            .map(|it| it.uri())
            .chain([space])
            .any(|it| it.len() > NAME_BYTES_MAX)
        {
            return Err(Error::invalid("a namespace is too long"));
        }
        self.spaces.insert(root, space.into());
        for node in children(root) {
            let class = match kind(node) {
                "simpleType" | "complexType" => "type",
                class @ ("element" | "attribute" | "group" | "attributeGroup") => class,
                "import" | "include" | "notation" => continue,
                other => return Err(unexpected(other)),
            };
            let name = self.name_of(node, true)?;
            if self.globals.insert((class, name.clone()), node).is_some() {
                return Err(Error::invalid(format_args!(
                    "the {class} {name} is defined twice"
                )));
            }
            if let Some(head) = self.reference(node, "substitutionGroup")? {
                self.substitutes.entry(head).or_default().push(node);
            }
        }
        Ok(())
    }

    fn build_all(&mut self) -> Result<()> {
        for ((class, name), node) in self.globals.clone() {
            let built = match class {
                "type" => self
                    .type_of(node)
                    .map(|id| self.schema.named_types.insert(name.clone(), id)),
                "element" if is_true(node, "abstract") => Ok(None),
                "element" => self
                    .element(node, true)
                    .map(|id| self.schema.roots.insert(name.clone(), id)),
                "group" => self.group(node).map(Some),
                _ => self
                    .attributes([node].into_iter(), &mut XsdComplexType::default())
                    .map(|()| None),
            };
            built.map_err(|it| it.within(&name.local))?;
        }
        while let Some((id, node)) = self.waiting.pop() {
            let of = self.type_of_element(node);
            let element = &mut self.schema.elements[id];
            element.of = of.map_err(|it| it.within(&element.name.local))?;
        }
        Ok(())
    }

    fn element(&mut self, node: Node<'a, 'a>, is_global: bool) -> Result<ElementId> {
        if let Some(id) = self.built.get(&node) {
            return Ok(*id);
        }
        let fixed = node.attribute("fixed").map(str::to_owned);
        self.schema.elements.push(XsdElement {
            name: self.name_of(node, is_global)?,
            of: ANY_TYPE,
            is_nillable: is_true(node, "nillable"),
            has_default: fixed.is_some() || node.has_attribute("default"),
            fixed,
        });
        let id = self.schema.elements.len() - 1;
        self.built.insert(node, id);
        self.waiting.push((id, node));
        Ok(id)
    }

    fn type_of_element(&mut self, node: Node<'a, 'a>) -> Result<TypeId> {
        if let Some(id) = self.declared_type(node, "type")? {
            return Ok(id);
        }
        match self.reference(node, "substitutionGroup")? {
            Some(head) => self.nested(|this| this.type_of_element(this.global("element", head)?)),
            None => Ok(ANY_TYPE),
        }
    }

    /// The type that an attribute of the node names, or that a child defines.
    fn declared_type(&mut self, node: Node<'a, 'a>, key: &str) -> Result<Option<TypeId>> {
        if let Some(name) = self.reference(node, key)? {
            return self.type_named(name).map(Some);
        }
        let inner = children(node).find(|it| kind(*it).ends_with("Type"));
        inner.map(|it| self.type_of(it)).transpose()
    }

    fn type_named(&mut self, name: QualifiedName) -> Result<TypeId> {
        if name.is(XS, "anyType") {
            return Ok(ANY_TYPE);
        }
        if let Some(id) = self.schema.named_types.get(&name) {
            return Ok(*id);
        }
        let Some(simple) = built_in(&name.local).filter(|_| *name.space == *XS) else {
            return self.type_of(self.global("type", name)?);
        };
        self.schema.types.push(XsdType::Simple(Arc::new(simple)));
        self.schema
            .named_types
            .insert(name, self.schema.types.len() - 1);
        Ok(self.schema.types.len() - 1)
    }

    fn type_of(&mut self, node: Node<'a, 'a>) -> Result<TypeId> {
        if let Some(id) = self.types.get(&node) {
            return Ok(*id);
        }
        let built = self.nested(|this| match kind(node) {
            "simpleType" => Ok(XsdType::Simple(Arc::new(this.simple(node)?))),
            _ => Ok(XsdType::Complex(Arc::new(this.complex(node)?))),
        })?;
        self.schema.types.push(built);
        self.types.insert(node, self.schema.types.len() - 1);
        Ok(self.schema.types.len() - 1)
    }

    fn simple(&mut self, node: Node<'a, 'a>) -> Result<XsdSimpleType> {
        let how = children(node)
            .next()
            .ok_or_else(|| Error::invalid("the simple type is empty"))?;
        let variety = match kind(how) {
            "restriction" => {
                let base = self.declared_simple(how, "base")?;
                return restrict(&base, children(how), &mut self.patterns, &mut self.budget);
            }
            "list" => SimpleTypeVariety::List(self.declared_simple(how, "itemType")?),
            "union" => {
                let mut ids = Vec::new();
                for name in how
                    .attribute("memberTypes")
                    .unwrap_or_default()
                    .split_whitespace()
                {
                    ids.push(self.type_named(self.resolve(name, how)?)?);
                }
                for inner in children(how) {
                    ids.push(self.type_of(inner)?);
                }
                SimpleTypeVariety::Union(
                    ids.into_iter()
                        .map(|id| self.as_simple(id))
                        .collect::<Result<_>>()?,
                )
            }
            other => return Err(unexpected(other)),
        };
        Some(XsdSimpleType::new(variety))
            .filter(|it| it.height <= NESTING_MAX)
            .ok_or_else(Error::too_deep)
    }

    fn declared_simple(&mut self, node: Node<'a, 'a>, key: &str) -> Result<Arc<XsdSimpleType>> {
        let id = self.declared_type(node, key)?;
        id.map_or_else(
            || Ok(Arc::new(XsdSimpleType::any())),
            |id| self.as_simple(id),
        )
    }

    fn as_simple(&self, id: TypeId) -> Result<Arc<XsdSimpleType>> {
        match &self.schema.types[id] {
            XsdType::Simple(simple) => Ok(Arc::clone(simple)),
            _ => Err(Error::invalid("a simple type is expected")),
        }
    }

    fn complex(&mut self, node: Node<'a, 'a>) -> Result<XsdComplexType> {
        let content = children(node).find(|it| kind(*it).ends_with("Content"));
        let mut complex = XsdComplexType {
            is_abstract: is_true(node, "abstract"),
            is_mixed: is_true(node, "mixed") || content.is_some_and(|it| is_true(it, "mixed")),
            ..XsdComplexType::default()
        };
        let Some(content) = content else {
            self.members(node, &mut complex)?;
            return Ok(complex);
        };
        let how = children(content)
            .next()
            .filter(|it| it.has_attribute("base"));
        let how = how.ok_or_else(|| {
            Error::invalid("an extension or a restriction with a base is missing")
        })?;
        let is_extension = kind(how) == "extension";
        complex.base = self.declared_type(how, "base")?.unwrap_or(ANY_TYPE);
        match &self.schema.types[complex.base] {
            XsdType::Any => {}
            XsdType::Simple(simple) => complex.text = Some(Arc::clone(simple)),
            XsdType::Complex(base) => {
                self.budget.spend(
                    base.attributes
                        .keys()
                        .map(|it| 1 + it.local.len() / 100)
                        .sum(),
                )?;
                (complex.attributes, complex.text) = (base.attributes.clone(), base.text.clone());
                if is_extension {
                    (complex.children, complex.any_attribute) =
                        (base.children, base.any_attribute.clone());
                    complex.is_mixed |= base.is_mixed;
                }
            }
        }
        if kind(content) == "complexContent" || is_extension {
            self.members(how, &mut complex)?;
            return Ok(complex);
        }
        let base = complex
            .text
            .take()
            .unwrap_or_else(|| Arc::new(XsdSimpleType::any()));
        complex.text = Some(Arc::new(restrict(
            &base,
            children(how),
            &mut self.patterns,
            &mut self.budget,
        )?));
        self.attributes(children(how).filter(|it| is_attribute(*it)), &mut complex)?;
        Ok(complex)
    }

    /// Adds the particle and the attributes among the children of a node.
    fn members(&mut self, node: Node<'a, 'a>, complex: &mut XsdComplexType) -> Result<()> {
        for child in children(node).filter(|it| !is_attribute(*it) && kind(*it) != "assert") {
            let own = self.particle(child)?;
            complex.children = Some(match complex.children {
                Some(base) => self.add(1, 1, XsdTerm::Sequence(vec![base, own]))?,
                None => own,
            });
        }
        self.attributes(children(node).filter(|it| is_attribute(*it)), complex)
    }

    fn attributes(
        &mut self,
        nodes: impl Iterator<Item = Node<'a, 'a>>,
        complex: &mut XsdComplexType,
    ) -> Result<()> {
        for node in nodes {
            self.budget.spend(1)?;
            let reference = self.reference(node, "ref")?;
            match (kind(node), reference) {
                ("anyAttribute", _) => complex.any_attribute = Some(self.wildcard(node)),
                ("attributeGroup", reference) => {
                    let group =
                        reference.map_or(Ok(node), |it| self.global("attributeGroup", it))?;
                    self.budget.spend(group.children().count() / 8)?;
                    let members: Vec<_> = children(group).collect();
                    self.nested(|this| this.attributes(members.into_iter(), complex))?;
                }
                ("attribute", reference) => self.attribute(node, reference, complex)?,
                (other, _) => return Err(unexpected(other)),
            }
        }
        Ok(())
    }

    fn attribute(
        &mut self,
        node: Node<'a, 'a>,
        reference: Option<QualifiedName>,
        complex: &mut XsdComplexType,
    ) -> Result<()> {
        let (name, declaration) = match reference {
            // `xml:lang` and the like need no import.
            Some(name) if *name.space == *roxmltree::NS_XML_URI => (name, node),
            Some(name) => (name.clone(), self.global("attribute", name)?),
            None => (self.name_of(node, false)?, node),
        };
        let of = self
            .declared_simple(declaration, "type")
            .map_err(|it| it.within(&name.local))?;
        let fixed = node.attribute("fixed").or(declaration.attribute("fixed"));
        self.budget
            .spend((name.local.len() + fixed.map_or(0, str::len)) / 100)?;
        let attribute = XsdAttribute {
            is_required: node.attribute("use") == Some("required"),
            fixed: fixed.map(|it| of.identity(it).into()),
            of,
        };
        match node.attribute("use") {
            Some("prohibited") => complex.attributes.remove(&name),
            _ => complex.attributes.insert(name, attribute),
        };
        Ok(())
    }

    fn particle(&mut self, node: Node<'a, 'a>) -> Result<ParticleId> {
        let count = |key| match node.attribute(key).map(str::trim) {
            None => Ok(1),
            Some("unbounded") => Ok(u32::MAX),
            // No record has room for so many.
            Some(text) if text.len() > 9 && text.bytes().all(|it| it.is_ascii_digit()) => {
                Ok(u32::MAX)
            }
            Some(text) => (text.parse())
                .map_err(|_other| Error::invalid("it is not a non-negative integer").within(key)),
        };
        let (min, max) = (count("minOccurs")?, count("maxOccurs")?);
        if min > max {
            return Err(Error::invalid("minOccurs is above maxOccurs"));
        }
        let term = match (kind(node), self.reference(node, "ref")?) {
            ("element", None) => XsdTerm::Element(self.element(node, false)?),
            ("element", Some(name)) => self.with_substitutes(name)?,
            ("any", _) => XsdTerm::Any(self.wildcard(node)),
            ("group", Some(name)) => {
                XsdTerm::Sequence(vec![self.group(self.global("group", name)?)?])
            }
            (how @ ("sequence" | "choice" | "all"), _) => {
                let parts =
                    self.nested(|this| children(node).map(|it| this.particle(it)).collect())?;
                match how {
                    "sequence" => XsdTerm::Sequence(parts),
                    "choice" => XsdTerm::Choice(parts),
                    _ => XsdTerm::All(parts),
                }
            }
            (other, _) => return Err(unexpected(other)),
        };
        self.add(min, max, term)
    }

    fn group(&mut self, node: Node<'a, 'a>) -> Result<ParticleId> {
        if let Some(id) = self.built.get(&node) {
            return Ok(*id);
        }
        let inner = children(node)
            .next()
            .ok_or_else(|| Error::invalid("the group is empty"))?;
        let id = self.nested(|this| this.particle(inner))?;
        self.built.insert(node, id);
        Ok(id)
    }

    /// A global element, or a choice of it and all that may stand for it.
    fn with_substitutes(&mut self, name: QualifiedName) -> Result<XsdTerm> {
        let (mut waiting, mut ids) = (vec![self.global("element", name)?], Vec::new());
        while let Some(node) = waiting.pop() {
            let members = self.substitutes.get(&self.name_of(node, true)?);
            self.budget.spend(1 + members.map_or(0, Vec::len))?;
            waiting.extend(members.into_iter().flatten());
            if !is_true(node, "abstract") {
                ids.push(self.element(node, true)?);
            }
        }
        if let [id] = ids[..] {
            return Ok(XsdTerm::Element(id));
        }
        let choices = ids
            .into_iter()
            .map(|id| self.add(1, 1, XsdTerm::Element(id)));
        choices.collect::<Result<_>>().map(XsdTerm::Choice)
    }

    fn add(&mut self, min: u32, max: u32, term: XsdTerm) -> Result<ParticleId> {
        self.budget.spend(1)?;
        let particles = &mut self.schema.particles;
        let (parts, may_be_empty) = match &term {
            XsdTerm::Element(_) | XsdTerm::Any(_) => (&[][..], false),
            XsdTerm::Choice(parts) => (
                &parts[..],
                parts.iter().any(|it| particles[*it].is_optional()),
            ),
            XsdTerm::Sequence(parts) | XsdTerm::All(parts) => (
                &parts[..],
                parts.iter().all(|it| particles[*it].is_optional()),
            ),
        };
        let height = parts
            .iter()
            .map(|it| particles[*it].height + 1)
            .max()
            .unwrap_or(0);
        if height > NESTING_MAX {
            return Err(Error::too_deep());
        }
        particles.push(XsdParticle {
            min,
            max,
            term,
            may_be_empty,
            height,
        });
        Ok(particles.len() - 1)
    }

    fn wildcard(&self, node: Node<'a, 'a>) -> XsdWildcard {
        let own = self.space_of(node);
        let listed = node.attribute("namespace").unwrap_or("##any").trim();
        let spaces = listed
            .split_whitespace()
            .take(32)
            .flat_map(|word| match word {
                "##any" => vec![],
                "##other" => vec![&*own, ""],
                "##targetNamespace" => vec![&*own],
                "##local" => vec![""],
                space => vec![space],
            });
        XsdWildcard {
            spaces: spaces.map(str::to_owned).collect(),
            is_negated: ["##any", "##other"].contains(&listed),
            processing: match node.attribute("processContents") {
                Some("skip") => WildcardProcessing::Skip,
                Some("lax") => WildcardProcessing::Lax,
                _ => WildcardProcessing::Strict,
            },
        }
    }

    fn nested<T>(&mut self, build: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if self.depth >= NESTING_MAX {
            return Err(Error::invalid(
                "a definition is circular, or nested too deeply",
            ));
        }
        self.depth += 1;
        let built = build(self);
        self.depth -= 1;
        built
    }

    fn name_of(&self, node: Node<'a, 'a>, is_global: bool) -> Result<QualifiedName> {
        let no_name = || Error::invalid(format_args!("an {} has no name", kind(node)));
        let by_default = format!("{}FormDefault", kind(node));
        let form = node
            .attribute("form")
            .or(root_of(node).attribute(&*by_default));
        Ok(QualifiedName {
            local: node
                .attribute("name")
                .ok_or_else(no_name)?
                .trim()
                .to_owned(),
            space: match is_global || form == Some("qualified") {
                true => self.space_of(node),
                false => "".into(),
            },
        })
    }

    fn space_of(&self, node: Node<'a, 'a>) -> Arc<str> {
        self.spaces.get(&root_of(node)).cloned().unwrap_or_default()
    }

    fn reference(&self, node: Node<'a, 'a>, key: &str) -> Result<Option<QualifiedName>> {
        node.attribute(key)
            .map(|text| self.resolve(text, node))
            .transpose()
    }

    fn resolve(&self, text: &str, at: Node<'a, 'a>) -> Result<QualifiedName> {
        let name = QualifiedName::resolve(text, at);
        let mut name =
            name.ok_or_else(|| Error::invalid("its prefix is not declared").within(text))?;
        if name.space.is_empty() && !root_of(at).has_attribute("targetNamespace") {
            name.space = self.space_of(at);
        }
        Ok(name)
    }

    fn global(&self, class: &'a str, name: QualifiedName) -> Result<Node<'a, 'a>> {
        let key = (class, name);
        let reason =
            format_args!("the {class} is neither in the schema nor in one of its references");
        self.globals
            .get(&key)
            .copied()
            .ok_or_else(|| Error::invalid(reason).within(&key.1.to_string()))
    }
}

fn children<'a>(node: Node<'a, 'a>) -> impl Iterator<Item = Node<'a, 'a>> {
    node.children()
        .filter(|it| it.is_element() && kind(*it) != "annotation")
}

/// `Document::root_element` would pass all comments before it each time.
fn root_of<'a>(node: Node<'a, 'a>) -> Node<'a, 'a> {
    node.ancestors()
        .filter(Node::is_element)
        .last()
        .unwrap_or(node)
}

fn kind<'a>(node: Node<'a, 'a>) -> &'a str {
    node.tag_name().name()
}

fn is_attribute(node: Node<'_, '_>) -> bool {
    ["attribute", "attributeGroup", "anyAttribute"].contains(&node.tag_name().name())
}

fn is_true(node: Node<'_, '_>, key: &str) -> bool {
    matches!(node.attribute(key).map(str::trim), Some("true" | "1"))
}

fn unexpected(kind: &str) -> Error {
    Error::invalid("this element is not supported here").within(kind)
}
