//! `kcli generate grafana` and `kcli generate prometheus-rules`. `deploy/monitoring` has what they write.

use std::path::Path;

use clap::builder::PossibleValuesParser;

use super::alerts::rule_file;
use super::dashboards::BOARDS;
use super::grafana::GrafanaDashboard;
use crate::failure::Result;
use crate::output::{write_stdout, yaml};

/// The jobs of Prometheus that the rules look at, unless others are named.
pub(super) const JOBS: &str = "raudal.*";
/// Where the rules say that their runbooks are, unless another place is named.
pub(super) const RUNBOOKS: &str = "docs/monitoring.md";

pub(super) fn board_names() -> PossibleValuesParser {
    PossibleValuesParser::new(BOARDS.iter().map(|dashboard| dashboard.name))
}

/// Writes that dashboard or all of them: into a folder, else to standard output.
pub(super) fn dashboards(name: Option<&str>, dir: Option<&Path>) -> Result {
    let mut chosen = BOARDS
        .iter()
        .filter(|it| name.is_none_or(|name| it.name == name));
    let Some(dir) = dir else {
        return chosen.try_for_each(|dashboard| write_stdout(board_text(dashboard).as_bytes()));
    };
    std::fs::create_dir_all(dir)?;
    for dashboard in chosen {
        std::fs::write(
            dir.join(format!("{}.json", dashboard.name)),
            board_text(dashboard),
        )?;
    }
    Ok(())
}

pub(super) fn rules(jobs: &str, runbooks: &str) -> Result {
    write_stdout(rules_text(jobs, runbooks).as_bytes())
}

fn board_text(dashboard: &GrafanaDashboard) -> String {
    format!("{:#}\n", dashboard.to_json())
}

fn rules_text(jobs: &str, runbooks: &str) -> String {
    let rules = yaml::text(&rule_file(jobs, runbooks));
    format!("# Written by `kcli generate prometheus-rules`.\n{rules}")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use regex::Regex;

    use super::super::alerts::ALERTS;
    use super::*;

    fn in_repository(path: &str) -> String {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        std::fs::read_to_string(root.join(path)).unwrap_or_default()
    }

    #[test]
    fn deploy_has_what_kcli_writes() {
        assert!(
            in_repository("deploy/monitoring/rules.yml") == rules_text(JOBS, RUNBOOKS),
            "run: kcli generate prometheus-rules > deploy/monitoring/rules.yml"
        );
        for dashboard in BOARDS {
            let path = format!("deploy/monitoring/dashboards/{}.json", dashboard.name);
            assert!(
                in_repository(&path) == board_text(dashboard),
                "run: kcli generate grafana --dir deploy/monitoring/dashboards"
            );
        }
    }

    #[test]
    fn the_charts_of_the_failover_dashboard_have_a_step_of_one_second() {
        let dashboard = BOARDS.iter().find(|dashboard| dashboard.name == "failover");
        let board = dashboard.expect("a dashboard").to_json();
        let panels = board["panels"].as_array().expect("panels").iter();
        let steps: BTreeSet<_> = panels
            .filter(|panel| panel["type"] == "timeseries")
            .flat_map(|panel| panel["targets"].as_array().expect("queries"))
            .map(|query| query["interval"].as_str())
            .collect();
        assert_eq!(steps, BTreeSet::from([Some("1s")]));
    }

    #[test]
    fn every_rule_has_a_runbook() {
        let manual = in_repository(RUNBOOKS);
        for alert in ALERTS {
            assert!(
                manual.contains(&format!("\n### {}\n", alert.name)),
                "{}",
                alert.name
            );
        }
        assert_eq!(manual.matches("\n### Raudal").count(), ALERTS.len());
    }

    #[test]
    fn rules_ask_only_for_names_and_labels_that_are_exported() {
        let series = Regex::new(r"(\w+)\{@").expect("valid");
        let label = Regex::new(r"\$labels\.(\w+)|,(\w+)[=!]").expect("valid");
        let file = rule_file(JOBS, RUNBOOKS);
        let rules = file["groups"][0]["rules"].as_array().expect("rules");
        for (alert, rule) in ALERTS.iter().zip(rules) {
            let mut labels = vec!["instance"];
            for found in series
                .captures_iter(alert.query)
                .filter(|it| &it[1] != "up")
            {
                let name = found[1].trim_end_matches("_bucket");
                let family = metrics::names::all().find(|it| it.name == name);
                labels.extend(family.unwrap_or_else(|| panic!("{name}")).labels);
            }
            for found in label.captures_iter(&rule.to_string()) {
                let name = found.get(1).or(found.get(2)).expect("one of both").as_str();
                assert!(labels.contains(&name), "{}: {name}", alert.name);
            }
        }
    }
}
