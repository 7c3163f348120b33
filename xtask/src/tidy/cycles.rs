//! Rejects import cycles between the top-level folders of a crate.
//!
//! A file directly in `src/` counts like a folder if a cycle passes through both. Cycles among the files of one folder,
//! `src/` included, are allowed.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::repo::Repo;
use super::source::product_code;

/// The cycles that remain: the crate, and exactly the modules in the cycle.
const ALLOWED: &[(&str, &str)] = &[
    // `BrokerState` owns these parts, and they use it. Its other parts take `BrokerCore` and what else they need.
    ("broker", "broker_metrics quota schema_registry state"),
    // The public API ties these together: a producer runs transactions, a transaction commits a group's offsets, a
    // group member uses `Admin`, and `Admin` decodes the protocols of groups and transactions.
    ("client", "admin consumer group producer transaction"),
    // `CoordinatedGroup` is a group of any protocol, and a protocol can replace or convert the group of another.
    (
        "coordinator",
        "classic consumer group offsets share streams",
    ),
];

/// The top-level modules that each top-level module imports, each with one file that does so.
type ImportGraph = BTreeMap<String, BTreeMap<String, String>>;

pub(super) fn check(repo: &Repo) -> Result<Vec<String>> {
    let mut complaints = Vec::new();
    for package in &repo.packages {
        let prefix = format!("{}/src/", package.dir);
        let mut sources = BTreeMap::new();
        for file in repo.rust_files() {
            if let Some(name) = file.strip_prefix(&prefix) {
                sources.insert(name, product_code(&repo.text(file)?.unwrap_or_default()));
            }
        }
        complaints.extend(check_crate(&package.name, &sources));
    }
    Ok(complaints)
}

/// `sources` maps paths below `src/` to their product code.
fn check_crate(name: &str, sources: &BTreeMap<&str, String>) -> Vec<String> {
    let graph = import_graph(sources);
    let is_folder = |module: &&str| {
        let prefix = format!("{module}/");
        sources.keys().any(|file| file.starts_with(&prefix))
    };
    let mut allowed = ALLOWED.to_vec();
    allowed.retain(|(owner, _)| *owner == name);
    let mut complaints = Vec::new();
    for cycle in cycles(&graph) {
        let modules = cycle.join(" ");
        if allowed.contains(&(name, modules.as_str())) {
            allowed.retain(|(_, listed)| *listed != modules);
        } else if cycle.iter().any(is_folder) {
            let mut complaint = format!("{name}: import cycle between the modules {modules}");
            for (imported, file) in cycle.iter().flat_map(|module| &graph[*module]) {
                if cycle.contains(&imported.as_str()) {
                    complaint.push_str(&format!("\n    {file} imports {imported}"));
                }
            }
            complaints.push(complaint);
        }
    }
    complaints.extend(allowed.iter().map(|(_, modules)| {
        format!(
            "{name}: the cycle of {modules} has changed; update ALLOWED in {}",
            file!()
        )
    }));
    complaints
}

/// Follows the `mod` declarations from the crate's root, so that test-only files are left out.
fn import_graph(sources: &BTreeMap<&str, String>) -> ImportGraph {
    let mut graph = ImportGraph::new();
    // The top-level module behind each name in the root: the module itself, or an item that the root re-exports.
    let mut owners = BTreeMap::new();
    let root = sources.get("lib.rs").or_else(|| sources.get("main.rs"));
    let root = tokens(root.map_or("", String::as_str));
    let modules = declared_modules(&root);
    for statement in root.split(|token| *token == ";") {
        let mut path = statement
            .iter()
            .skip_while(|token| **token != "use")
            .skip(1);
        let first = path.find(|token| !matches!(**token, "crate" | "self" | "::"));
        if let Some(module) = first.filter(|first| modules.contains(first)) {
            owners.extend(path.map(|item| (*item, *module)));
        }
    }
    owners.retain(|name, _| name.starts_with(char::is_alphabetic) && *name != "self");
    owners.extend(modules.iter().map(|module| (*module, *module)));

    let mut pending: Vec<Vec<&str>> = modules.iter().map(|module| vec![*module]).collect();
    while let Some(path) = pending.pop() {
        let files = [".rs", "/mod.rs"].map(|ending| path.join("/") + ending);
        let Some((file, code)) = files.iter().find_map(|file| sources.get_key_value(&**file))
        else {
            continue;
        };
        let code = tokens(code);
        for child in declared_modules(&code) {
            pending.push([path.as_slice(), &[child]].concat());
        }
        let imports = graph.entry(path[0].to_owned()).or_default();
        for name in names_from_root(&code, path.len()) {
            if let Some(owner) = owners.get(name).filter(|owner| **owner != path[0]) {
                imports.insert((*owner).to_owned(), (*file).to_owned());
            }
        }
    }
    graph
}

/// Splits code into identifiers, `::` and single characters.
fn tokens(code: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = code.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = match rest.find(|next: char| !next.is_alphanumeric() && next != '_') {
            Some(0) if rest.starts_with("::") => 2,
            Some(0) => first.len_utf8(),
            end => end.unwrap_or(rest.len()),
        };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    tokens
}

fn declared_modules<'a>(code: &[&'a str]) -> Vec<&'a str> {
    let declarations = code
        .windows(3)
        .filter(|three| three[0] == "mod" && three[2] == ";");
    declarations.map(|three| three[1]).collect()
}

/// The names that a module at this depth takes from the root: `a` and `c` for `crate::{a::b, c}`.
fn names_from_root<'a>(code: &[&'a str], depth: usize) -> Vec<&'a str> {
    let to_root = ["super", "::"].repeat(depth);
    let mut names = Vec::new();
    for rest in (0..code.len()).map(|start| &code[start..]) {
        let path = rest.strip_prefix(&["crate", "::"]);
        let mut nesting = 0;
        let mut previous = "{";
        for token in path.or(rest.strip_prefix(&*to_root)).unwrap_or_default() {
            match *token {
                "{" => nesting += 1,
                "}" => nesting -= 1,
                name if nesting <= 1 && matches!(previous, "{" | ",") => names.push(name),
                _ => {}
            }
            if nesting == 0 {
                break;
            }
            previous = token;
        }
    }
    names
}

/// The sets of modules that all import each other, directly or indirectly, each sorted by name.
fn cycles(graph: &ImportGraph) -> BTreeSet<Vec<&str>> {
    let cycles = graph.keys().map(|module| {
        let mut others = reachable(graph, module);
        others.retain(|other| reachable(graph, other).contains(module.as_str()));
        Vec::from_iter(others)
    });
    cycles.filter(|cycle| !cycle.is_empty()).collect()
}

fn reachable<'a>(graph: &'a ImportGraph, start: &'a str) -> BTreeSet<&'a str> {
    let mut reached = BTreeSet::new();
    let mut pending = vec![start];
    while let Some(module) = pending.pop() {
        let imports = graph.get(module).into_iter().flat_map(BTreeMap::keys);
        pending.extend(
            imports
                .map(String::as_str)
                .filter(|next| reached.insert(*next)),
        );
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::*;

    fn complaints(name: &str, files: &[(&str, &str)]) -> Vec<String> {
        let sources = files.iter().map(|(file, text)| (*file, product_code(text)));
        check_crate(name, &sources.collect())
    }

    #[test]
    fn a_cycle_is_found_through_every_kind_of_path() {
        let files = [
            ("lib.rs", "mod a; mod b; mod c; mod d; pub use a::{A, Z};"),
            ("a.rs", "use crate::{d::{D, c}, b::{self, B}};"),
            ("b.rs", "fn f() -> super::c::C {}"),
            ("c/mod.rs", "mod inner;"),
            ("c/inner.rs", "struct Inner(crate::A, super::b::Sibling);"),
            ("d.rs", ""),
        ];
        let expected = "example: import cycle between the modules a b c\n    a.rs imports b\
                        \n    b.rs imports c\n    c/inner.rs imports a";
        assert_eq!(complaints("example", &files), [expected]);
    }

    #[test]
    fn cycles_within_a_folder_or_through_tests_are_allowed() {
        let files = [
            ("lib.rs", "mod a; mod b; mod c;"),
            ("a.rs", "use crate::{b, c};"),
            ("b.rs", "use crate::a;"),
            ("c/mod.rs", "mod x; use x::X;\n#[cfg(test)]\nmod model;"),
            ("c/x.rs", "use crate::c::C;\n// use crate::a;"),
            ("c/model.rs", "use crate::a;"),
        ];
        assert!(complaints("example", &files).is_empty());
    }

    #[test]
    fn no_further_part_of_the_broker_may_import_its_state() {
        let with_replica = |code| {
            let files = [
                (
                    "lib.rs",
                    "mod broker_metrics; mod quota; mod replica; mod schema_registry; mod state;",
                ),
                (
                    "state.rs",
                    "use crate::{broker_metrics, quota, replica, schema_registry};",
                ),
                ("broker_metrics/mod.rs", "use crate::state;"),
                ("quota.rs", "use crate::state;"),
                ("schema_registry/mod.rs", "use crate::state;"),
                ("replica/mod.rs", code),
            ];
            complaints("broker", &files).concat()
        };
        assert_eq!(with_replica(""), "");
        assert!(with_replica("use crate::state;").contains("replica/mod.rs imports state"));
        assert!(with_replica("use crate::quota;").contains("replica/mod.rs imports quota"));
    }

    #[test]
    fn an_allowed_cycle_can_neither_grow_nor_disappear_unnoticed() {
        let with_group = |code| {
            let files = [
                (
                    "lib.rs",
                    "mod classic; mod consumer; mod group; mod new; mod offsets; mod share; mod streams;",
                ),
                ("classic/mod.rs", "use crate::group;"),
                ("consumer/mod.rs", "use crate::offsets;"),
                ("offsets/mod.rs", "use crate::share;"),
                ("share/mod.rs", "use crate::streams;"),
                ("streams/mod.rs", "use crate::classic;"),
                ("new.rs", "use crate::group;"),
                ("group.rs", code),
            ];
            complaints("coordinator", &files).len()
        };
        assert_eq!(with_group("use crate::consumer;"), 0);
        assert_eq!(with_group("use crate::{consumer, new};"), 2);
        assert_eq!(with_group(""), 1);
    }
}
