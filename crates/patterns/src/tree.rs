//! A pattern with its flags applied, in which equal classes are resolved and stored only once.

use std::collections::HashMap;
use std::ops::RangeInclusive;

use regex_syntax::ast::{self, AssertionKind, Ast, Flag, RepetitionKind, RepetitionRange};
use regex_syntax::hir::{Capture, Class, ClassUnicode, Hir, Look, Repetition};

use crate::budget::{PatternBudget, Result};
use crate::classes::{ClassResolver, PatternFlags};
use crate::rewrite::PatternSyntax;

/// For building one state of the NFA.
const STATE_STEPS: usize = 4;

#[derive(Debug)]
pub(crate) enum PatternNode {
    Ascii(u8),
    /// An index into [`PatternTree::classes`].
    Class(usize),
    Look(Look),
    Repetition(u32, Option<u32>, Box<Self>),
    Sequence(Vec<Self>),
    Alternation(Vec<Self>),
}

#[derive(Debug)]
pub(crate) struct PatternTree {
    pub(crate) root: PatternNode,
    pub(crate) classes: Vec<ClassUnicode>,
}

impl PatternTree {
    /// `parsed` is the syntax tree of `text`.
    pub(crate) fn new(
        text: &str,
        parsed: &Ast,
        syntax: PatternSyntax,
        budget: &mut PatternBudget,
    ) -> Result<Self> {
        let mut builder = TreeBuilder {
            text,
            resolver: ClassResolver { syntax, budget },
            indexes: HashMap::new(),
            classes: Vec::new(),
        };
        let mut root = builder.node(parsed, &mut PatternFlags::default())?;
        if syntax != PatternSyntax::Ecma {
            let (start, end) = (PatternNode::Look(Look::Start), PatternNode::Look(Look::End));
            root = PatternNode::Sequence(vec![start, root, end]);
        }
        let classes = builder.classes;
        Ok(Self { root, classes })
    }

    /// Turns `^CLASS{m,n}$` into `^CLASS*$` and returns the lengths, so that such counts cost nothing however large.
    pub(crate) fn take_length(&mut self) -> Option<RangeInclusive<usize>> {
        use PatternNode::{Ascii, Class, Look as At, Repetition, Sequence};
        let Sequence(nodes) = &mut self.root else {
            return None;
        };
        let [At(Look::Start), Repetition(min, max, node), At(Look::End)] = &mut nodes[..] else {
            return None;
        };
        matches!(**node, Ascii(_) | Class(_)).then(|| {
            std::mem::take(min) as usize..=max.take().map_or(usize::MAX, |max| max as usize)
        })
    }
}

impl PatternNode {
    /// The cost of building the NFA, in which repetitions are written out.
    pub(crate) fn nfa_steps(&self, classes: &[Class]) -> usize {
        let inner = match self {
            Self::Ascii(_) | Self::Look(_) => 0,
            Self::Class(index) => match &classes[*index] {
                Class::Bytes(class) => 2 + class.ranges().len(),
                Class::Unicode(class) => 20 + 10 * class.ranges().len(),
            },
            Self::Repetition(min, max, node) => {
                let copies = max.unwrap_or(*min).max(1) as usize;
                copies.saturating_mul(node.nfa_steps(classes).saturating_add(STATE_STEPS))
            }
            Self::Sequence(nodes) | Self::Alternation(nodes) => {
                let steps = nodes.iter().map(|node| node.nfa_steps(classes));
                steps.fold(0, usize::saturating_add)
            }
        };
        inner.saturating_add(STATE_STEPS)
    }

    pub(crate) fn to_hir(&self, classes: &[Class]) -> Hir {
        let all = |nodes: &[Self]| nodes.iter().map(|node| node.to_hir(classes)).collect();
        // A capture keeps `Hir` from flattening nested lists, which would copy them once for each level. The NFA omits it.
        let grouped = |hir| {
            Hir::capture(Capture {
                index: 1,
                name: None,
                sub: Box::new(hir),
            })
        };
        match self {
            Self::Ascii(byte) => Hir::literal([*byte]),
            Self::Class(index) => Hir::class(classes[*index].clone()),
            Self::Look(look) => Hir::look(*look),
            Self::Repetition(min, max, node) => Hir::repetition(Repetition {
                min: *min,
                max: *max,
                greedy: true,
                sub: Box::new(node.to_hir(classes)),
            }),
            Self::Sequence(nodes) => grouped(Hir::concat(all(nodes))),
            Self::Alternation(nodes) => grouped(Hir::alternation(all(nodes))),
        }
    }
}

struct TreeBuilder<'a> {
    text: &'a str,
    resolver: ClassResolver<'a>,
    /// The index of each class, by its text.
    indexes: HashMap<(&'a str, PatternFlags), usize>,
    classes: Vec<ClassUnicode>,
}

impl TreeBuilder<'_> {
    fn node(&mut self, ast: &Ast, flags: &mut PatternFlags) -> Result<PatternNode> {
        Ok(match ast {
            Ast::Empty(_) => PatternNode::Sequence(Vec::new()),
            Ast::Flags(set) => {
                apply(&set.flags, flags);
                PatternNode::Sequence(Vec::new())
            }
            Ast::Literal(literal)
                if literal.c.is_ascii() && !(flags.ignores_case && literal.c.is_alphabetic()) =>
            {
                PatternNode::Ascii(literal.c as u8)
            }
            Ast::Literal(_)
            | Ast::Dot(_)
            | Ast::ClassUnicode(_)
            | Ast::ClassPerl(_)
            | Ast::ClassBracketed(_) => PatternNode::Class(self.class(ast, *flags)?),
            Ast::Assertion(assertion) => PatternNode::Look(look(&assertion.kind, *flags)),
            Ast::Repetition(repetition) => {
                let (min, max) = match repetition.op.kind {
                    RepetitionKind::ZeroOrOne => (0, Some(1)),
                    RepetitionKind::ZeroOrMore => (0, None),
                    RepetitionKind::OneOrMore => (1, None),
                    RepetitionKind::Range(RepetitionRange::Exactly(count)) => (count, Some(count)),
                    RepetitionKind::Range(RepetitionRange::AtLeast(min)) => (min, None),
                    RepetitionKind::Range(RepetitionRange::Bounded(min, max)) => (min, Some(max)),
                };
                PatternNode::Repetition(min, max, Box::new(self.node(&repetition.ast, flags)?))
            }
            Ast::Group(group) => {
                let mut inner = *flags;
                if let Some(set) = group.flags() {
                    apply(set, &mut inner);
                }
                self.node(&group.ast, &mut inner)?
            }
            Ast::Concat(list) => PatternNode::Sequence(self.nodes(&list.asts, flags)?),
            Ast::Alternation(list) => PatternNode::Alternation(self.nodes(&list.asts, flags)?),
        })
    }

    fn nodes(&mut self, asts: &[Ast], flags: &mut PatternFlags) -> Result<Vec<PatternNode>> {
        let mut nodes = Vec::with_capacity(asts.len());
        for ast in asts {
            nodes.push(self.node(ast, flags)?);
        }
        Ok(nodes)
    }

    fn class(&mut self, ast: &Ast, flags: PatternFlags) -> Result<usize> {
        let span = ast.span();
        let key = (&self.text[span.start.offset..span.end.offset], flags);
        if let Some(index) = self.indexes.get(&key) {
            return Ok(*index);
        }
        let index = self.classes.len();
        self.classes.push(self.resolver.resolve(ast, flags)?);
        self.indexes.insert(key, index);
        Ok(index)
    }
}

/// Other flags concern only the parser, or which of several matches is reported.
fn apply(set: &ast::Flags, flags: &mut PatternFlags) {
    for (flag, value) in [
        (Flag::CaseInsensitive, &mut flags.ignores_case),
        (Flag::MultiLine, &mut flags.is_multi_line),
        (Flag::DotMatchesNewLine, &mut flags.dot_matches_all),
    ] {
        *value = set.flag_state(flag).unwrap_or(*value);
    }
}

/// Words consist of ASCII in RE2, Java and JavaScript.
const fn look(kind: &AssertionKind, flags: PatternFlags) -> Look {
    match kind {
        AssertionKind::StartLine if flags.is_multi_line => Look::StartLF,
        AssertionKind::EndLine if flags.is_multi_line => Look::EndLF,
        AssertionKind::StartLine | AssertionKind::StartText => Look::Start,
        AssertionKind::EndLine | AssertionKind::EndText => Look::End,
        AssertionKind::NotWordBoundary => Look::WordAsciiNegate,
        // The rewritten text has no other kind of word boundary than `\b`.
        _ => Look::WordAscii,
    }
}
