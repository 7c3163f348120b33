//! Histories written by hand: one event per line, one millisecond apart.
//!
//! ```text
//! send CLIENT TP VALUE        ok VALUE [OFFSET]   fail VALUE   info VALUE
//! assign CLIENT TP OFFSET     poll CLIENT TP OFFSET:VALUE[@EPOCH] …      range CLIENT TP OFFSET
//! scan REPLICA TP FROM..TO OFFSET:VALUE …          ask CLIENT TP         end CLIENT TP OFFSET
//! member CLIENT GROUP         owns CLIENT GROUP GENERATION TP,…         owners GROUP MEMBER:TP …
//! commit CLIENT GROUP TP OFFSET   committed CLIENT GROUP TP OFFSET (or `refused`)   fetch, fetched likewise
//! leader TP EPOCH NODE ISR    created|deleted|listed NAME ID             wait MS
//! init CLIENT ID   inited CLIENT ID   begin CLIENT   finish CLIENT commit|abort   finished CLIENT commit|abort ok|fail|info
//! isolated CLIENT  derived CLIENT INPUT OUTPUT   drained TP   settled REPLICA TP LSO HW   shown, as scan
//! ```

use std::collections::HashMap;

use crate::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, ObservedRecord, OperationPhase,
    TopicAction, TransactionEvent,
};

const MS: u64 = 1_000_000;

/// Reads a script.
pub(super) fn history(script: &str) -> Vec<HistoryEvent> {
    let mut reader = Reader::default();
    let lines = script.split(['\n', ';']).map(str::trim);
    for line in lines.filter(|line| !line.is_empty()) {
        reader.line(line);
    }
    reader.events
}

#[derive(Default)]
struct Reader {
    t_ns: u64,
    events: Vec<HistoryEvent>,
    sent: HashMap<HistoryValue, (u32, HistoryPartition)>,
}

impl Reader {
    fn line(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let number = |at: usize| words[at].parse::<i64>().expect("a number");
        let node = |at: usize| words[at].parse::<i32>().expect("a node");
        let client = |at: usize| words[at].parse::<u32>().expect("a client");
        let tp = |at: usize| HistoryPartition::from(words[at]);
        let all = |from: usize| words[from..].iter().map(|word| seen(word)).collect();
        match words[0] {
            "send" => {
                let value = value(words[3]);
                self.sent.insert(value, (client(1), tp(2)));
                self.send(OperationPhase::Invoke, value, None);
            }
            "ok" => self.send(
                OperationPhase::Ok,
                value(words[1]),
                words.get(2).map(|_| number(2)),
            ),
            "fail" => self.send(OperationPhase::Fail, value(words[1]), None),
            "info" => self.send(OperationPhase::Info, value(words[1]), None),
            "assign" => self.push(
                client(1),
                HistoryEventKind::Assign {
                    tp: tp(2),
                    offset: number(3),
                },
            ),
            "poll" => self.push(
                client(1),
                HistoryEventKind::Poll {
                    tp: tp(2),
                    records: all(3),
                },
            ),
            "range" => self.push(
                client(1),
                HistoryEventKind::OutOfRange {
                    tp: tp(2),
                    offset: number(3),
                },
            ),
            "scan" => {
                let (from, to) = range(words[3]);
                let what = HistoryEventKind::Scan {
                    tp: tp(2),
                    replica: node(1),
                    from,
                    to,
                    records: all(4),
                };
                self.push(0, what);
            }
            "ask" => self.push(client(1), end(OperationPhase::Invoke, tp(2), None)),
            "end" => self.push(client(1), end(OperationPhase::Ok, tp(2), Some(number(3)))),
            "leader" => {
                let isr = words[4].split(',').map(|n| n.parse().expect("a node"));
                let what = HistoryEventKind::Leader {
                    tp: tp(1),
                    epoch: node(2),
                    leader: node(3),
                    isr: isr.collect(),
                };
                self.push(0, what);
            }
            "member" => self.push(client(1), HistoryEventKind::Member { group: tp(2) }),
            "owns" => {
                let tps = words[4..]
                    .iter()
                    .flat_map(|w| w.split(','))
                    .map(HistoryPartition::from);
                let what = HistoryEventKind::Owns {
                    group: tp(2),
                    generation: Some(node(3)).filter(|generation| *generation >= 0),
                    tps: tps.collect(),
                };
                self.push(client(1), what);
            }
            "owners" => {
                let members = words[2..].iter().map(|word| {
                    let (member, tps) = word.split_once(':').expect("member:tp");
                    (
                        member.to_owned(),
                        tps.split(',').map(HistoryPartition::from).collect(),
                    )
                });
                let what = HistoryEventKind::Owners {
                    group: tp(1),
                    members: members.collect(),
                };
                self.push(0, what);
            }
            "commit" | "committed" | "refused" => {
                let phase = match words[0] {
                    "commit" => OperationPhase::Invoke,
                    "committed" => OperationPhase::Ok,
                    _ => OperationPhase::Info,
                };
                let what = HistoryEventKind::Commit {
                    phase,
                    group: tp(2),
                    tp: tp(3),
                    offset: number(4),
                };
                self.push(client(1), what);
            }
            "fetch" | "fetched" => {
                let what = HistoryEventKind::Committed {
                    phase: if words[0] == "fetch" {
                        OperationPhase::Invoke
                    } else {
                        OperationPhase::Ok
                    },
                    group: tp(2),
                    tp: tp(3),
                    offset: words.get(4).map(|_| number(4)),
                };
                self.push(client(1), what);
            }
            "created" => self.topic(TopicAction::Created, tp(1), tp(2)),
            "deleted" => self.topic(TopicAction::Deleted, tp(1), tp(2)),
            "listed" => self.topic(TopicAction::Listed, tp(1), tp(2)),
            "wait" => self.t_ns += words[1].parse::<u64>().expect("ms") * MS,
            "drained" => self.push(0, HistoryEventKind::Txn(transaction(&words))),
            _ => self.push(client(1), HistoryEventKind::Txn(transaction(&words))),
        }
    }

    fn send(&mut self, phase: OperationPhase, value: HistoryValue, offset: Option<i64>) {
        let (client, tp) = self.sent[&value].clone();
        let what = HistoryEventKind::Send {
            phase,
            tp,
            value,
            offset,
        };
        self.push(client, what);
    }

    fn topic(&mut self, act: TopicAction, name: HistoryPartition, id: HistoryPartition) {
        self.push(0, HistoryEventKind::Topic { act, name, id });
    }

    fn push(&mut self, client: u32, what: HistoryEventKind) {
        let t_ns = self.t_ns;
        self.events.push(HistoryEvent { t_ns, client, what });
        self.t_ns += MS;
    }
}

fn transaction(words: &[&str]) -> TransactionEvent {
    let number = |at: usize| words[at].parse::<i64>().expect("a number");
    let replica = || words[1].parse().expect("a node");
    let init = |phase| TransactionEvent::Init {
        phase,
        id: words[2].into(),
    };
    let end = |phase| TransactionEvent::End {
        phase,
        is_commit: words[2] == "commit",
    };
    match words[0] {
        "init" => init(OperationPhase::Invoke),
        "inited" => init(OperationPhase::Ok),
        "begin" => TransactionEvent::Begin,
        "finish" => end(OperationPhase::Invoke),
        "finished" => end(serde_json::from_value(words[3].into()).expect("a phase")),
        "isolated" => TransactionEvent::ReadsCommitted,
        "derived" => TransactionEvent::Derived {
            input: value(words[2]),
            output: value(words[3]),
        },
        "drained" => TransactionEvent::Drained {
            inputs: vec![words[1].into()],
        },
        "settled" => TransactionEvent::Settled {
            tp: words[2].into(),
            replica: replica(),
            last_stable_offset: number(3),
            high_watermark: number(4),
        },
        "shown" => TransactionEvent::Scan {
            tp: words[2].into(),
            replica: replica(),
            from: range(words[3]).0,
            to: range(words[3]).1,
            records: words[4..].iter().map(|word| seen(word)).collect(),
        },
        other => panic!("what is {other}?"),
    }
}

fn range(word: &str) -> (i64, i64) {
    let (from, to) = word.split_once("..").expect("from..to");
    (from.parse().expect("from"), to.parse().expect("to"))
}

fn end(phase: OperationPhase, tp: HistoryPartition, offset: Option<i64>) -> HistoryEventKind {
    HistoryEventKind::EndOffset { phase, tp, offset }
}

/// A short word as a number.
fn value(word: &str) -> HistoryValue {
    word.bytes()
        .fold(0, |n, byte| n << 8 | HistoryValue::from(byte))
}

fn seen(word: &str) -> ObservedRecord {
    let (offset, rest) = word.split_once(':').expect("offset:value");
    let (name, epoch) = rest.split_once('@').unwrap_or((rest, "0"));
    ObservedRecord {
        offset: offset.parse().expect("an offset"),
        epoch: epoch.parse().expect("an epoch"),
        value: value(name),
    }
}
