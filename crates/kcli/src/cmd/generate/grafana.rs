//! Grafana's JSON for a dashboard. `{@` in a query begins a selector of the chosen cluster, which is a job.

use serde_json::{Value, json};

/// The width of Grafana's grid.
const COLUMNS: usize = 24;
/// Of Grafana 10.4. Later versions migrate it.
const SCHEMA_VERSION: u32 = 39;

/// One dashboard.
pub(super) struct GrafanaDashboard {
    /// Part of its address, and the name of its file.
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) time: TimeSettings,
    /// The variables besides the cluster.
    pub(super) choices: &'static [DashboardVariable],
    /// The panels of one row share its width.
    pub(super) rows: &'static [&'static [DashboardPanel]],
}

/// The time range and the resolution of a dashboard.
pub(super) struct TimeSettings {
    /// The start of the range with which it opens.
    pub(super) from: &'static str,
    pub(super) refresh: &'static str,
    /// Replaces the data source's scrape interval, from which Grafana derives the step and `$__rate_interval`.
    pub(super) min_step: Option<&'static str>,
}

/// A variable that has one or all values of a label. Queries name it as `$name`.
pub(super) struct DashboardVariable {
    pub(super) name: &'static str,
    pub(super) series: &'static str,
    pub(super) label: &'static str,
}

/// Queries, each with the legend of its series.
type Queries = &'static [(&'static str, &'static str)];

/// One panel of a dashboard. Units are Grafana's ids.
pub(super) enum DashboardPanel {
    /// A number: title, unit, which values are good, query.
    Stat(&'static str, &'static str, PanelThreshold, &'static str),
    /// Lines over time: title, unit, queries.
    Lines(&'static str, &'static str, Queries),
}

/// The values that a panel shows in green instead of red.
#[derive(Clone, Copy)]
pub(super) enum PanelThreshold {
    /// It has no colour.
    Any,
    Zero,
    One,
    AboveZero,
}

/// Marks on every chart: name, colour, query, text.
const MARKS: &[[&str; 4]] = &[
    [
        "Broker fenced",
        "red",
        "sum(increase(raudal_broker_fencings_total{@}[$__rate_interval])) > 0",
        "The controller has fenced a broker",
    ],
    [
        "Leaders elected",
        "orange",
        "sum(increase(raudal_leader_elections_total{@}[$__rate_interval])) > 0",
        "Partition leaders have changed",
    ],
    [
        "Node started",
        "blue",
        "changes(process_start_time_seconds{@}[$__rate_interval]) > 0",
        "{{instance}} was started",
    ],
];

fn source() -> Value {
    json!({ "type": "prometheus", "uid": "${datasource}" })
}

fn expand(query: &str) -> String {
    query.replace("{@", "{job=\"$cluster\"")
}

impl GrafanaDashboard {
    /// As Grafana imports and provisions it.
    pub(super) fn to_json(&self) -> Value {
        let mark = |[name, colour, query, text]: &[&str; 4]| {
            let mut mark = json!({
                "name": name, "datasource": source(), "enable": true, "iconColor": colour,
                "expr": expand(query), "titleFormat": text,
            });
            if let Some(step) = self.time.min_step {
                mark["step"] = step.into();
            }
            mark
        };
        json!({
            "uid": format!("raudal-{}", self.name),
            "title": format!("Raudal: {}", self.title),
            "tags": ["raudal"],
            "schemaVersion": SCHEMA_VERSION,
            "time": { "from": self.time.from, "to": "now" },
            "refresh": self.time.refresh,
            // One crosshair for all charts.
            "graphTooltip": 1,
            "links": [{
                "type": "dashboards", "title": "Raudal", "tags": ["raudal"], "asDropdown": true,
                "includeVars": true, "keepTime": true,
            }],
            "annotations": { "list": MARKS.iter().map(mark).collect::<Vec<_>>() },
            "templating": { "list": self.variables() },
            "panels": self.panels(),
        })
    }

    fn variables(&self) -> Vec<Value> {
        let of_label = |name: &str, series: &str, label: &str, is_many: bool| {
            json!({
                "name": name, "type": "query", "datasource": source(),
                "query": format!("label_values({}, {label})", expand(series)),
                // Asked again when the time range changes, and sorted by name.
                "refresh": 2, "sort": 1,
                "multi": is_many, "includeAll": is_many, "allValue": ".+",
            })
        };
        let mut all = vec![
            json!({ "name": "datasource", "type": "datasource", "query": "prometheus" }),
            of_label("cluster", "raudal_build_info", "job", false),
        ];
        for choice in self.choices {
            let mut variable = of_label(choice.name, choice.series, choice.label, true);
            variable["current"] = json!({ "text": "All", "value": "$__all" });
            all.push(variable);
        }
        all
    }

    fn panels(&self) -> Vec<Value> {
        let (mut panels, mut y) = (Vec::new(), 0);
        for row in self.rows {
            let width = COLUMNS / row.len();
            let has_lines = row.iter().any(|it| matches!(it, DashboardPanel::Lines(..)));
            let height = if has_lines { 8 } else { 4 };
            for (index, panel) in row.iter().enumerate() {
                let mut panel = panel.to_json(self.time.min_step);
                panel["id"] = (panels.len() + 1).into();
                panel["gridPos"] = json!({ "x": index * width, "y": y, "w": width, "h": height });
                panels.push(panel);
            }
            y += height;
        }
        panels
    }
}

impl DashboardPanel {
    fn to_json(&self, min_step: Option<&str>) -> Value {
        match *self {
            Self::Stat(title, unit, good, query) => json!({
                "type": "stat", "title": title, "datasource": source(),
                "targets": [{ "refId": "A", "expr": expand(query), "instant": true }],
                "fieldConfig": { "defaults": {
                    "unit": unit,
                    "color": { "mode": "thresholds" },
                    "thresholds": { "mode": "absolute", "steps": good.steps() },
                    // A missing value would get the colour of the first threshold, which may be green.
                    "mappings": [{
                        "type": "special",
                        "options": { "match": "null", "result": { "text": "unknown", "color": "text" } },
                    }],
                } },
                "options": { "graphMode": "none", "reduceOptions": { "calcs": ["lastNotNull"] } },
            }),
            Self::Lines(title, unit, queries) => {
                let target = |((query, legend), id): (&(&str, &str), char)| {
                    let mut target =
                        json!({ "refId": id, "expr": expand(query), "legendFormat": legend });
                    if let Some(step) = min_step {
                        target["interval"] = step.into();
                    }
                    target
                };
                json!({
                    "type": "timeseries", "title": title, "datasource": source(),
                    "targets": queries.iter().zip('A'..).map(target).collect::<Vec<_>>(),
                    "fieldConfig": { "defaults": {
                        "unit": unit,
                        "color": { "mode": "palette-classic" },
                        "custom": { "fillOpacity": 10, "showPoints": "never", "axisSoftMin": 0 },
                    } },
                    "options": { "tooltip": { "mode": "multi", "sort": "desc" } },
                })
            }
        }
    }
}

impl PanelThreshold {
    /// Colours, each from a value on.
    fn steps(self) -> Vec<Value> {
        let steps: &[(&str, Option<u8>)] = match self {
            Self::Any => &[("text", None)],
            Self::Zero => &[("green", None), ("red", Some(1))],
            Self::One => &[("red", None), ("green", Some(1)), ("red", Some(2))],
            Self::AboveZero => &[("red", None), ("green", Some(1))],
        };
        let step = |(colour, from): &(&str, Option<u8>)| json!({ "color": colour, "value": from });
        steps.iter().map(step).collect()
    }
}
