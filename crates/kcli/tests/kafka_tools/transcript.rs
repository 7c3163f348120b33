//! Command lines with what came of them, in a file for people.
//!
//! ```text
//! $ kafka-topics --create --topic cities
//!   Created topic cities.
//! = 0                                        the exit code
//! ```
//!
//! What editors hide or cut off is written as letters: a tab as →, blanks at the end of a line as ·, an empty line as ¶.
//!
//! Behind a line may stand, as in a shell, `< 'text'` for standard input, `| sort` where Kafka's order is by chance, and
//! `| head -N` where the rest is about something else.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

/// What differs from run to run, and the text that replaces it.
static VARYING_TEXTS: LazyLock<Vec<(Regex, &str)>> = LazyLock::new(|| {
    [
        (
            r"(TopicId: |directoryId.: .|ClusterId: +|Cluster ID: )[\w-]{22}",
            "${1}ID",
        ),
        // A column is as wide as its values, and only Kafka's producer IDs are small.
        ("ProducerId +→", "ProducerId→"),
        (r"(127\.0\.0\.1|localhost):\d+", "HOST:PORT"),
        (r"(127\.0\.0\.1|localhost) \d+ +", "HOST PORT "),
        (r"  Epoch: \d+", "  Epoch: N"),
        (r#""logDir":"[^"]+""#, r#""logDir":"DIR""#),
        // Kafka's rollback plans name directories, and kcli's do not.
        (r#""log_dirs":\["[^"]+"\]"#, r#""log_dirs":["DIR"]"#),
        (r"(?m)^(\d+ (steady state )?records sent,).*$", "$1 FIGURES"),
        (r"CreateTime:\d+", "CreateTime:TIME"),
        (
            r"(HighWatermark|LeaderEpoch|MaxFollowerLagTimeMs): +-?\d+",
            "$1: N",
        ),
    ]
    .map(|(pattern, instead)| (Regex::new(pattern).expect("a pattern"), instead))
    .into()
});

/// All steps, with the text that stands in front of them.
#[derive(Debug)]
pub(crate) struct Transcript {
    path: PathBuf,
    pub(crate) steps: Vec<Step>,
}

/// A call, and what Kafka's tool made of it.
#[derive(Debug)]
pub(crate) struct Step {
    remarks: String,
    pub(crate) call: Call,
    pub(crate) answer: Answer,
}

/// A command line.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) line: String,
    words: Vec<String>,
    pub(crate) input: String,
    is_sorted: bool,
    lines_max: usize,
}

/// An exit code and standard output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Answer {
    pub(crate) code: i32,
    pub(crate) output: String,
}

impl Transcript {
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        let text =
            fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))?;
        let (mut steps, mut remarks, mut output) = (Vec::new(), String::new(), String::new());
        let mut call = None;
        for line in text.lines() {
            if let Some(typed) = line.strip_prefix("$ ") {
                call = Some(Call::parse(typed)?);
            } else if let Some(code) = line.strip_prefix("= ") {
                let code = code.parse().map_err(|_e| format!("{line}: no exit code"))?;
                let call = call
                    .take()
                    .ok_or_else(|| format!("{line}: of which call?"))?;
                let answer = Answer {
                    code,
                    output: std::mem::take(&mut output),
                };
                steps.push(Step {
                    remarks: std::mem::take(&mut remarks),
                    call,
                    answer,
                });
            } else if let Some(shown) = line.strip_prefix("  ") {
                output += &format!("{shown}\n");
            } else {
                remarks += &format!("{line}\n");
            }
        }
        match call {
            Some(call) => Err(format!(
                "{}: without an exit code; write = 0 below it",
                call.line
            )),
            None => Ok(Self {
                path: path.to_owned(),
                steps,
            }),
        }
    }

    pub(crate) fn write(&self) -> Result<(), String> {
        let steps = self
            .steps
            .iter()
            .map(|step| format!("{}$ {}\n{}\n", step.remarks, step.call.line, step.answer));
        fs::write(&self.path, steps.collect::<String>()).map_err(|error| error.to_string())
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.output
            .lines()
            .try_for_each(|line| writeln!(f, "  {line}"))?;
        write!(f, "= {}", self.code)
    }
}

impl Call {
    fn parse(line: &str) -> Result<Self, String> {
        let mut parts = line.split(" | ");
        let typed = parts.next().unwrap_or_default();
        let (typed, input) = typed.split_once(" < ").unwrap_or((typed, ""));
        let mut call = Self {
            line: line.to_owned(),
            words: words(typed),
            input: words(input)
                .concat()
                .replace("\\n", "\n")
                .replace("\\t", "\t"),
            is_sorted: false,
            lines_max: usize::MAX,
        };
        for filter in parts {
            match filter.strip_prefix("head -").map(str::parse) {
                Some(Ok(count)) => call.lines_max = count,
                None if filter == "sort" => call.is_sorted = true,
                _ => return Err(format!("{line}: know | sort and | head -N")),
            }
        }
        Ok(call)
    }

    /// The name of the tool.
    pub(crate) fn tool(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    /// The words behind it. Those that need brokers and name none are told where they are.
    pub(crate) fn words(&self, brokers: &str) -> Vec<String> {
        let mut words = self.words.get(1..).unwrap_or_default().to_vec();
        if !matches!(self.tool(), "kafka-storage" | "kafka-dump-log")
            && !words.iter().any(|word| word.starts_with("--bootstrap"))
        {
            // This tool takes the option after its command.
            let at = usize::from(self.tool() == "kafka-cluster");
            words.splice(
                at..at,
                ["--bootstrap-server".to_owned(), brokers.to_owned()],
            );
        }
        words
    }

    /// An answer as it stands in the transcript, with the same words for what differs from run to run.
    pub(crate) fn shown(&self, answer: &Answer) -> Answer {
        let mut text = answer.output.replace('\t', "→");
        for (pattern, instead) in VARYING_TEXTS.iter() {
            text = pattern.replace_all(&text, *instead).into_owned();
        }
        // Kafka 4.4 tells on standard output which options have other names now. kcli keeps data and remarks apart.
        let is_remark =
            |line: &&str| line.starts_with("Warning: --") || line.starts_with("Option --");
        let lines = text.lines().filter(|line| !is_remark(line));
        let mut lines: Vec<_> = lines
            .map(|line| {
                visible(if self.is_sorted {
                    line.trim_start()
                } else {
                    line
                })
            })
            .collect();
        if self.is_sorted {
            lines.sort();
        }
        lines.truncate(self.lines_max);
        Answer {
            code: answer.code,
            output: lines.concat(),
        }
    }
}

/// A line whose end can be seen.
fn visible(line: &str) -> String {
    let bare = line.trim_end_matches(' ');
    match line {
        "" => "¶\n".to_owned(),
        _ => format!("{bare}{}\n", "·".repeat(line.len() - bare.len())),
    }
}

/// Words with blanks between, and perhaps in single quotes.
fn words(text: &str) -> Vec<String> {
    let (mut words, mut is_quoted) = (Vec::new(), false);
    let mut word: Option<String> = None;
    for letter in text.chars() {
        match letter {
            '\'' => {
                is_quoted = !is_quoted;
                word.get_or_insert_default();
            }
            ' ' if !is_quoted => words.extend(word.take()),
            _ => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}
