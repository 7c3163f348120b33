//! An XML schema as lists of types, elements and particles that refer to each other by index.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use roxmltree::Node;

use super::group_index::GroupIndex;
use super::simple::XsdSimpleType;
use crate::pattern::PatternReport;

pub(super) const XS: &str = "http://www.w3.org/2001/XMLSchema";

pub(super) type TypeId = usize;
pub(super) type ElementId = usize;
pub(super) type ParticleId = usize;

/// The first type of every schema, which allows any content.
pub(super) const ANY_TYPE: TypeId = 0;

#[derive(Debug, Default)]
pub(crate) struct XmlSchema {
    pub(super) types: Vec<XsdType>,
    pub(super) elements: Vec<XsdElement>,
    pub(super) particles: Vec<XsdParticle>,
    /// One for each particle.
    pub(super) groups: Vec<GroupIndex>,
    /// The elements that a document may begin with.
    pub(super) roots: BTreeMap<QualifiedName, ElementId>,
    /// The types that `xsi:type` may name.
    pub(super) named_types: BTreeMap<QualifiedName, TypeId>,
    pub(super) first_root: Option<String>,
    pub(super) text: String,
    pub(super) normalised: String,
    pub(crate) size_bytes: usize,
    pub(crate) patterns: PatternReport,
}

/// A name in a namespace, which is empty if there is none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct QualifiedName {
    pub(super) local: String,
    pub(super) space: Arc<str>,
}

#[derive(Clone, Debug)]
pub(super) enum XsdType {
    Any,
    Simple(Arc<XsdSimpleType>),
    Complex(Arc<XsdComplexType>),
}

#[derive(Debug, Default)]
pub(super) struct XsdComplexType {
    pub(super) base: TypeId,
    pub(super) is_abstract: bool,
    pub(super) attributes: BTreeMap<QualifiedName, XsdAttribute>,
    pub(super) any_attribute: Option<XsdWildcard>,
    /// The type of its text, if it has simple content.
    pub(super) text: Option<Arc<XsdSimpleType>>,
    pub(super) children: Option<ParticleId>,
    pub(super) is_mixed: bool,
}

#[derive(Clone, Debug)]
pub(super) struct XsdAttribute {
    pub(super) of: Arc<XsdSimpleType>,
    pub(super) is_required: bool,
    pub(super) fixed: Option<Arc<str>>,
}

#[derive(Debug)]
pub(super) struct XsdElement {
    pub(super) name: QualifiedName,
    pub(super) of: TypeId,
    pub(super) is_nillable: bool,
    pub(super) fixed: Option<String>,
    /// Whether it has a value when it is empty.
    pub(super) has_default: bool,
}

/// A part of a content model, and how often it occurs.
#[derive(Debug)]
pub(super) struct XsdParticle {
    pub(super) min: u32,
    /// `u32::MAX` is unbounded.
    pub(super) max: u32,
    pub(super) term: XsdTerm,
    /// Whether one occurrence may consist of no element.
    pub(super) may_be_empty: bool,
    /// The nesting depth of the particles within this one.
    pub(super) height: usize,
}

#[derive(Debug)]
pub(super) enum XsdTerm {
    Element(ElementId),
    Any(XsdWildcard),
    Sequence(Vec<ParticleId>),
    Choice(Vec<ParticleId>),
    All(Vec<ParticleId>),
}

/// Allows names by their namespaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct XsdWildcard {
    pub(super) spaces: Arc<[String]>,
    /// Whether it allows all but these.
    pub(super) is_negated: bool,
    pub(super) processing: WildcardProcessing,
}

/// Whether an element that a wildcard allows is checked against its declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum WildcardProcessing {
    Skip,
    Lax,
    Strict,
}

impl XmlSchema {
    pub(crate) fn canonical(&self, is_normalised: bool) -> String {
        match is_normalised {
            true => self.normalised.clone(),
            false => self.text.clone(),
        }
    }

    pub(crate) fn root_name(&self) -> Option<&str> {
        self.first_root.as_deref()
    }
}

impl QualifiedName {
    pub(super) fn new(space: Option<&str>, local: &str) -> Self {
        Self {
            local: local.to_owned(),
            space: space.unwrap_or_default().into(),
        }
    }

    /// What `prefix:local` means at this element; `None` if the prefix is not declared.
    pub(super) fn resolve(text: &str, at: Node<'_, '_>) -> Option<Self> {
        Some(match text.trim().split_once(':') {
            Some(("xml", local)) => Self::new(Some(roxmltree::NS_XML_URI), local),
            Some((prefix, local)) => Self::new(Some(at.lookup_namespace_uri(Some(prefix))?), local),
            None => Self::new(at.default_namespace(), text.trim()),
        })
    }

    pub(super) fn is(&self, space: &str, local: &str) -> bool {
        self.local == local && *self.space == *space
    }
}

impl fmt::Display for QualifiedName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.space.is_empty() {
            true => f.write_str(&self.local),
            false => write!(f, "{{{}}}{}", self.space, self.local),
        }
    }
}

impl XsdParticle {
    pub(super) fn is_optional(&self) -> bool {
        self.min == 0 || self.may_be_empty
    }
}

impl XsdWildcard {
    pub(super) fn allows(&self, space: &str) -> bool {
        self.spaces.iter().any(|it| it == space) != self.is_negated
    }

    /// Whether it allows all that the other does.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let has_all = match other.is_negated {
            false => other.spaces.iter().all(|it| self.allows(it)),
            true => self.is_negated && self.spaces.iter().all(|it| !other.allows(it)),
        };
        has_all && self.processing <= other.processing
    }
}
