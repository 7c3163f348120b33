//! The first commands of each page work after those of the README and the tutorial, whichever pages came before.
//!
//! The commands are read from the pages and run on one cluster, once in the order of [`PAGES`] and once in reverse, so
//! that every page runs both before and after every other. A command must succeed unless its comment says otherwise:
//!
//! | the comment contains | the command |
//! |---|---|
//! | `fails` | exits with 1 |
//! | `exits with 10` | exits with 10, once the cluster has noticed the failure |
//! | `until Ctrl-C` | runs in the background; the commands after it are retried until they succeed |

use std::path::Path;

use libtest_mimic::Trial;

use crate::lesson::Lesson;
use crate::page::{Block, Line, Page};
use crate::programs::{ConsoleTools, Programs, Server};

/// A page, the indexes of the `sh` blocks to run in that order, and commands that check the result.
type Excerpt = (&'static str, &'static [usize], &'static str);

const README: Excerpt = ("README.md", &[0], "");
const TUTORIAL: Excerpt = ("docs/getting-started.md", &[0, 1, 2, 3], "");
const PAGES: &[Excerpt] = &[
    ("docs/schemas.md", &[0, 1], ""),
    (
        "docs/rest.md",
        &[0, 1, 2],
        "kcli consume plantas --from-beginning -e | grep verde",
    ),
    ("docs/security.md", &[0, 1, 3, 5, 6, 2], ""),
    (
        "docs/transactions.md",
        &[0],
        "test $(kcli consume capitals --from-beginning -e | wc -l) = 3",
    ),
    ("docs/console.md", &[0], ""),
    ("docs/http.md", &[0], ""),
    ("docs/metrics.md", &[0], ""),
    ("docs/events.md", &[0], ""),
    ("docs/mirror.md", &[0, 1], ""),
    ("docs/drill.md", &[0], ""),
    ("docs/kcli.md", &[3, 4], ""),
    ("docs/course/drill.md", &[0, 1], ""),
    ("docs/course/groups.md", &[], ""),
    (
        "docs/course/replicas.md",
        &[],
        "curl localhost:19641/api/v1/brokers | grep 19092",
    ),
];

/// The beginnings of commands that are not run: the build, and a consumer that never exits.
const SKIPPED: [&str; 3] = ["make test", "export PATH=", "kafka-console-consumer.sh"];

/// Answers questions as a user would, and makes HTTP errors fail. Drills only print their plan: other tests run them.
/// The internal topics are small, which makes the restarts cheap.
const PRELUDE: &str = r#"set -ex
shopt -s expand_aliases
exec </dev/null
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
PATH=~/.local/bin:$PATH
make() { test "$1" = run && kcli dev start --config={offsets.topic,transaction.state.log}.num.partitions=3; }
curl() { command curl --silent --show-error --fail-with-body --noproxy '*' "$@"; }
kcli() {
  case "$1 $2" in
    'drill '*) command kcli "${@/--dry-run/--yes}" --dry-run ;;
    'user create') echo password | command kcli "$@" --password-stdin ;;
    'compat '*) command kcli "$@" ;;
    *) command kcli "$@" --yes ;;
  esac
}
exits() { local status=0; eval "$2" || status=$?; test $status = "$1"; }
retry() { until exits "$@"; do sleep 0.2; done; }
"#;

/// One trial for each order.
pub(crate) fn trials(programs: &Programs) -> Vec<Trial> {
    let forward: Vec<&Excerpt> = PAGES.iter().collect();
    let reverse = PAGES.iter().rev().collect();
    let missing = programs.missing(Server::Raudal, ConsoleTools::BuiltIn);
    let trial = |(order, pages): (&str, Vec<&'static Excerpt>)| {
        let programs = programs.clone();
        let name = format!("raudal::first_commands_of_all_pages_work_{order}");
        let trial = Trial::test(name, move || {
            let mut lesson = Lesson::new(&programs, Server::Raudal, ConsoleTools::BuiltIn);
            for excerpt in [&README, &TUTORIAL].into_iter().chain(pages) {
                lesson.run(&blocks(excerpt));
            }
            Ok(())
        });
        match missing {
            Some(reason) => trial.with_kind(reason).with_ignored_flag(true),
            None => trial,
        }
    };
    let orders = [("in_order", forward), ("in_reverse_order", reverse)];
    orders.into_iter().map(trial).collect()
}

/// The files and the `console` blocks that all variants of a page share, then its `sh` blocks as one script.
fn blocks((name, indexes, check): &Excerpt) -> Vec<Block> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(name);
    let markdown = std::fs::read_to_string(path).expect("the page exists");
    let sections: Vec<&str> = markdown.split("```sh\n").skip(1).collect();
    let mut script = vec![format!("# {name}"), PRELUDE.to_owned()];
    let mut has_background_job = false;
    for index in *indexes {
        let section = sections.get(*index);
        let section = section.unwrap_or_else(|| panic!("{name} has no sh block {index}"));
        let (block, _) = section.split_once("```").expect("the block ends");
        for line in block.replace("\\\n", "").lines() {
            let (command, comment) = line.split_once("  # ").unwrap_or((line, ""));
            if SKIPPED.iter().any(|skipped| command.starts_with(skipped)) {
                continue;
            }
            let quoted = format!("'{}'", command.replace('\'', r"'\''"));
            script.push(if comment.contains("until Ctrl-C") {
                has_background_job = true;
                format!("(exec {command}) &")
            } else if comment.contains("fails") {
                format!("exits 1 {quoted}")
            } else if comment.contains("exits with 10") {
                format!("retry 10 {quoted}")
            } else if has_background_job {
                format!("retry 0 {quoted}")
            } else {
                command.to_owned()
            });
        }
    }
    script.push((*check).to_owned());
    let mut blocks = Page::parse(&markdown).common_blocks();
    blocks.push(Block::Terminal {
        name: None,
        lines: vec![Line::Command(script.join("\n"))],
    });
    blocks
}
