//! The exercises of the course are done as their pages in `docs/course` tell, command by command, and must
//! print what the pages show: with kcli and with Kafka's console tools, on Raudal and on Apache Kafka. On Raudal,
//! the console tools are also the built-in ones, installed as the start page says.
//!
//! Raudal is the binary of `RAUDAL_BIN`, or the one beside kcli; Kafka's tools and Kafka itself come
//! from the folder of jars that `KAFKA_LIBS` names. What is not there is listed as ignored, with the
//! reason. The Spanish pages must have the commands of the English ones, which are run.
//!
//! The first commands of the manual's pages are run, too: see [`first_commands`].

mod first_commands;
mod lesson;
mod page;
mod programs;
mod screen;
mod terminal;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

use lesson::Lesson;
use page::{Block, Page};
use programs::{ConsoleTools, Programs, Server};

const BOTH_SERVERS: &[Server] = &[Server::ApacheKafka, Server::Raudal];
const START_PAGE: &str = include_str!("../../../../docs/course/README.md");

/// Each page in English and in Spanish, and the servers on which it is done.
const PAGES: &[(&str, &str, &str, &[Server])] = &[
    (
        "start",
        START_PAGE,
        include_str!("../../../../docs/course/es/README.md"),
        &[],
    ),
    (
        "partitions",
        include_str!("../../../../docs/course/partitions.md"),
        include_str!("../../../../docs/course/es/particiones.md"),
        &[Server::Raudal],
    ),
    (
        "groups",
        include_str!("../../../../docs/course/groups.md"),
        include_str!("../../../../docs/course/es/grupos.md"),
        BOTH_SERVERS,
    ),
    (
        "replicas",
        include_str!("../../../../docs/course/replicas.md"),
        include_str!("../../../../docs/course/es/replicas.md"),
        BOTH_SERVERS,
    ),
];

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    // Much of an exercise is waiting.
    arguments.test_threads = Some(2);
    let programs = Programs::find();
    let mut trials = vec![
        without_server(
            "a_page_is_read_block_by_block",
            page::a_page_is_read_block_by_block,
        ),
        without_server(
            "what_is_printed_must_be_what_is_shown",
            screen::what_is_printed_must_be_what_is_shown,
        ),
    ];
    for (name, english, spanish, servers) in PAGES {
        let page = Page::parse(english);
        let same = page == Page::parse(spanish);
        let what = format!("{name}::both_languages_have_the_same_commands");
        trials.push(Trial::test(what, move || match same {
            true => Ok(()),
            false => Err("the blocks of the two pages differ".into()),
        }));
        for way in page.ways() {
            let tools = match way {
                "kafka" => ConsoleTools::Java,
                _ => ConsoleTools::BuiltIn,
            };
            for server in *servers {
                let name = format!("{name}::with_{way}");
                trials.push(trial(&programs, *server, tools, &name, page.blocks(way)));
            }
            if tools == ConsoleTools::Java {
                let mut blocks = Page::parse(START_PAGE).common_blocks();
                blocks.extend(page.blocks(way));
                let name = format!("{name}::with_built_in_tools");
                trials.push(trial(
                    &programs,
                    Server::Raudal,
                    ConsoleTools::BuiltIn,
                    &name,
                    blocks,
                ));
            }
        }
    }
    trials.extend(first_commands::trials(&programs));
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn without_server(name: &str, test: fn()) -> Trial {
    Trial::test(name, move || {
        test();
        Ok(())
    })
}

fn trial(
    programs: &Programs,
    server: Server,
    tools: ConsoleTools,
    name: &str,
    blocks: Vec<Block>,
) -> Trial {
    let missing = programs.missing(server, tools);
    let programs = programs.clone();
    let trial = Trial::test(format!("{}::{name}", server.name()), move || {
        Lesson::new(&programs, server, tools).run(&blocks);
        Ok(())
    });
    match missing {
        Some(reason) => trial.with_kind(reason).with_ignored_flag(true),
        None => trial,
    }
}
