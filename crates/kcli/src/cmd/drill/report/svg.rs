//! The timeline as SVG: acknowledgements over the whole drill, and the outage in detail with a lane for each
//! partition. Colours are CSS variables of the page, which has a light and a dark theme.

use std::fmt::Write as _;
use std::time::Duration;

use lab::drill::{DrillEventKind, DrillGap, ms};
use lab::ledger::{SendLedger, SendLedgerEntry};

use super::super::fields::shown;
use super::super::outcome::DrillOutcome;
use super::figures::{by_gap, escaped};

const WIDTH: f64 = 1000.0;
const LEFT: f64 = 70.0;
const RIGHT: f64 = 20.0;
/// The largest number of lanes in the detailed view.
const LANES_MAX: usize = 12;
/// The largest number of ticks in a lane. More would merge into a line.
const TICKS_MAX: usize = 1500;
/// The number of rows for labels, so that neighbouring labels do not overlap.
const LABEL_ROWS: usize = 4;
const ROW: f64 = 15.0;

/// Maps a range of time to a range of x coordinates.
#[derive(Debug, Clone, Copy)]
struct Scale {
    from: f64,
    until: f64,
}

impl Scale {
    fn x(&self, at_ms: f64) -> f64 {
        let part = (at_ms - self.from) / (self.until - self.from).max(1.0);
        LEFT + part.clamp(0.0, 1.0) * (WIDTH - LEFT - RIGHT)
    }

    fn holds(&self, at_ms: f64) -> bool {
        (self.from..=self.until).contains(&at_ms)
    }

    /// The distance between marks of the axis: 1, 2 or 5 times a power of ten, for about ten marks.
    fn step(&self) -> f64 {
        let rough = (self.until - self.from).max(1.0) / 10.0;
        let power = 10f64.powf(rough.log10().floor());
        let steps = [1.0, 2.0, 5.0, 10.0].map(|factor| factor * power);
        steps
            .into_iter()
            .find(|step| *step >= rough)
            .unwrap_or(rough)
    }

    fn axis(&self, y: f64, out: &mut String) {
        let step = self.step();
        let mut at = (self.from / step).ceil() * step;
        while at <= self.until {
            let x = self.x(at);
            let label = match step {
                step if step >= 1000.0 => format!("{:.0} s", at / 1000.0),
                step if step >= 100.0 => format!("{:.1} s", at / 1000.0),
                _ => format!("{:.2} s", at / 1000.0),
            };
            push(
                out,
                format_args!(r#"<line class="grid" x1="{x:.1}" y1="10" x2="{x:.1}" y2="{y}"/>"#),
            );
            push(
                out,
                format_args!(
                    r#"<text class="tick" x="{x:.1}" y="{:.1}" text-anchor="middle">{label}</text>"#,
                    y + 16.0
                ),
            );
            at += step;
        }
    }
}

/// A labelled time, with the CSS class of its colour.
struct Mark {
    at_ms: f64,
    class: &'static str,
    label: String,
    /// Whether the overview shows it, too. There the events of one failover would overlap.
    is_landmark: bool,
}

impl Mark {
    /// Draws the label and a line down to `bottom`. Neighbouring labels are put in different rows.
    fn draw(&self, scale: Scale, row_index: usize, bottom: f64, out: &mut String) {
        let (x, y) = (scale.x(self.at_ms), 22.0 + ROW * row(row_index));
        let (anchor, dx) = match x > WIDTH * 0.8 {
            true => ("end", -4.0),
            false => ("start", 4.0),
        };
        push(
            out,
            format_args!(
                r#"<line class="mark {0}" x1="{x:.1}" y1="{1:.1}" x2="{x:.1}" y2="{bottom:.1}"><title>{4:.3} s</title></line><text class="label {0}" x="{2:.1}" y="{y:.1}" text-anchor="{anchor}">{3}</text>"#,
                self.class,
                y - 8.0,
                x + dx,
                escaped(&self.label),
                self.at_ms / 1000.0
            ),
        );
    }
}

fn marks(outcome: &DrillOutcome) -> Vec<Mark> {
    let marks = outcome.analysis.timeline.iter().filter_map(|event| {
        let (class, label) = match &event.what {
            DrillEventKind::Struck { node, .. } => ("bad", format!("fault on node {node}")),
            DrillEventKind::Restored { node } => ("good", format!("node {node} restored")),
            DrillEventKind::DamageFound { .. } => ("warn", "damage found".to_owned()),
            DrillEventKind::ReplicaRebuilt { .. } => ("good", "replica rebuilt".to_owned()),
            DrillEventKind::FirstError { .. } => ("warn", "first error".to_owned()),
            DrillEventKind::LastAck { .. } => ("plain", "last ack".to_owned()),
            DrillEventKind::FirstAck { .. } => ("good", "first ack".to_owned()),
            DrillEventKind::Fenced { node } => ("plain", format!("{node} fenced")),
            DrillEventKind::Unfenced { node } => ("plain", format!("{node} back")),
            DrillEventKind::Leader { partition, to, .. } if *to >= 0 => {
                ("accent", format!("p{partition}: leader {to}"))
            }
            DrillEventKind::Controller { node, .. } => ("accent", format!("controller {node}")),
            DrillEventKind::Whole => ("good", "in sync".to_owned()),
            DrillEventKind::Leader { .. }
            | DrillEventKind::Isr { .. }
            | DrillEventKind::Reader { .. } => return None,
        };
        let is_landmark = matches!(
            event.what,
            DrillEventKind::Struck { .. } | DrillEventKind::Restored { .. } | DrillEventKind::Whole
        );
        Some(Mark {
            at_ms: ms(event.at),
            class,
            label,
            is_landmark,
        })
    });
    marks.collect()
}

/// The chart of acknowledgements over the whole drill.
pub(super) fn overview(outcome: &DrillOutcome) -> String {
    let buckets = &outcome.analysis.buckets;
    let width_ms = buckets.get(1).map_or(100.0, |second| second.at_ms);
    let until = buckets.last().map_or(1.0, |last| last.at_ms + width_ms);
    let scale = Scale { from: 0.0, until };
    let labels_end = 24.0 + ROW * row(LABEL_ROWS);
    let (top, bottom) = (labels_end, labels_end + 170.0);
    let highest = buckets
        .iter()
        .map(|it| it.acked.max(it.sent))
        .max()
        .unwrap_or(1)
        .max(1);
    #[expect(clippy::cast_precision_loss, reason = "pixels")]
    let y = |count: u64| bottom - (bottom - top) * (count as f64 / highest as f64);
    let mut out = open("Acknowledgements over time", bottom + 40.0);
    scale.axis(bottom, &mut out);
    let mut bars = String::new();
    let mut sent = String::new();
    for bucket in buckets {
        let (x, next) = (scale.x(bucket.at_ms), scale.x(bucket.at_ms + width_ms));
        let bar = (next - x - 0.4).max(0.4);
        push(
            &mut bars,
            format_args!("M{x:.1} {bottom}V{:.1}h{bar:.1}V{bottom}z", y(bucket.acked)),
        );
        let word = if sent.is_empty() { "M" } else { "L" };
        push(
            &mut sent,
            format_args!("{word}{x:.1} {:.1}", y(bucket.sent)),
        );
    }
    push(
        &mut out,
        format_args!(
            r#"<path class="bars" d="{bars}"><title>acknowledged in {width_ms:.0} ms</title></path>"#
        ),
    );
    push(
        &mut out,
        format_args!(
            r#"<path class="sent" d="{sent}"><title>sent in {width_ms:.0} ms</title></path>"#
        ),
    );
    for (count, at) in [(highest, top), (0, bottom)] {
        push(
            &mut out,
            format_args!(
                r#"<text class="tick" x="{:.1}" y="{:.1}" text-anchor="end">{count}</text>"#,
                LEFT - 6.0,
                at + 4.0
            ),
        );
    }
    let landmarks = marks(outcome).into_iter().filter(|mark| mark.is_landmark);
    for (i, mark) in landmarks.enumerate() {
        mark.draw(scale, i % LABEL_ROWS, bottom, &mut out);
    }
    push(
        &mut out,
        format_args!(
            r#"<text class="tick" x="{LEFT}" y="{:.0}">bars: acknowledged, line: sent, each per {width_ms:.0} ms</text></svg>"#,
            bottom + 35.0
        ),
    );
    out
}

/// The detailed view of the first outage, with labels and a lane for each partition.
pub(super) fn close_look(outcome: &DrillOutcome) -> Option<String> {
    let fault = outcome.injected_faults.first()?.at;
    let recovered = outcome.analysis.recovered_at.unwrap_or(fault).max(fault);
    let length = recovered
        .saturating_sub(fault)
        .max(Duration::from_millis(200));
    let scale = Scale {
        from: ms(fault.saturating_sub(length / 3)),
        until: ms((recovered + length / 3).min(outcome.ended.max(recovered))),
    };
    let lanes: Vec<_> = by_gap(outcome).into_iter().take(LANES_MAX).collect();
    let labels_end = 24.0 + ROW * row(LABEL_ROWS);
    let (lane_height, lanes_top) = (30.0, labels_end + 6.0);
    let bottom = lanes_top + lane_height * row(lanes.len());
    let mut out = open("The outage", bottom + 30.0);
    scale.axis(bottom, &mut out);
    for (i, figures) in lanes.iter().enumerate() {
        let y = lanes_top + lane_height * row(i);
        push(
            &mut out,
            format_args!(
                r#"<text class="lane" x="{:.1}" y="{:.1}" text-anchor="end">p{}</text>"#,
                LEFT - 8.0,
                y + 18.0,
                figures.partition
            ),
        );
        let is_in_sight = |gap: &DrillGap| scale.holds(ms(gap.start)) || scale.holds(ms(gap.end));
        let gap = figures.failover_gap.map(|found| found.gap);
        if let Some(gap) = gap.filter(is_in_sight) {
            let (x, end) = (scale.x(ms(gap.start)), scale.x(ms(gap.end)));
            push(
                &mut out,
                format_args!(
                    r#"<rect class="gap" x="{x:.1}" y="{:.1}" width="{:.1}" height="22"><title>{}</title></rect>"#,
                    y + 3.0,
                    (end - x).max(1.0),
                    shown(gap.length())
                ),
            );
            if end - x > 60.0 {
                push(
                    &mut out,
                    format_args!(
                        r#"<text class="gaptext" x="{:.1}" y="{:.1}" text-anchor="middle">{}</text>"#,
                        x.midpoint(end),
                        y + 18.0,
                        shown(gap.length())
                    ),
                );
            }
        }
        let ticks = ticks(&outcome.ledger, figures.partition, scale, y);
        push(
            &mut out,
            format_args!(r#"<path class="acks" d="{ticks}"/>"#),
        );
    }
    let inside = marks(outcome)
        .into_iter()
        .filter(|mark| scale.holds(mark.at_ms));
    for (i, mark) in inside.enumerate() {
        mark.draw(scale, i % LABEL_ROWS, bottom, &mut out);
    }
    out.push_str("</svg>");
    Some(out)
}

/// Draws a tick for each acknowledgement.
fn ticks(ledger: &SendLedger, partition: i32, scale: Scale, y: f64) -> String {
    let mut path = String::new();
    let entries = ledger.get(&partition).map(|it| it.entries.as_slice());
    let times = entries
        .unwrap_or_default()
        .iter()
        .filter_map(SendLedgerEntry::acked_at);
    let inside: Vec<f64> = times.map(ms).filter(|at| scale.holds(*at)).collect();
    let every = inside.len().div_ceil(TICKS_MAX).max(1);
    for at in inside.iter().step_by(every) {
        push(
            &mut path,
            format_args!("M{:.1} {:.1}v14", scale.x(*at), y + 7.0),
        );
    }
    path
}

fn open(title: &str, height: f64) -> String {
    format!(
        r#"<svg viewBox="0 0 {WIDTH} {height}" role="img" aria-label="{title}"><title>{title}</title>"#
    )
}

#[expect(clippy::cast_precision_loss, reason = "a number of lines on paper")]
fn row(number: usize) -> f64 {
    number as f64
}

/// Writing to memory cannot fail.
fn push(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).unwrap_or_default();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_round_whatever_the_length() {
        for (length, expected) in [
            (1000.0, 100.0),
            (1500.0, 200.0),
            (30_000.0, 5000.0),
            (5.0, 0.5),
        ] {
            let scale = Scale {
                from: 0.0,
                until: length,
            };
            assert!(
                (scale.step() - expected).abs() < 1e-9,
                "{length}: {}",
                scale.step()
            );
        }
    }

    #[test]
    fn what_lies_outside_is_drawn_at_the_border() {
        let scale = Scale {
            from: 100.0,
            until: 200.0,
        };
        assert!((scale.x(0.0) - LEFT).abs() < 1e-9);
        assert!((scale.x(1e9) - (WIDTH - RIGHT)).abs() < 1e-9);
        assert!(scale.holds(150.0) && !scale.holds(250.0));
    }
}
