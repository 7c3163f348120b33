//! Formats a forecast as tables.

use std::time::Duration;

use balance::whatif::{
    BrokerForecast, CoordinatorForecast, ForecastLoad, MoveForecast, PartitionImpact,
    PartitionSample, ScenarioForecast, WhatIfQuery, WhatIfResponse,
};
use inspect::quantity;

use super::advice;
use crate::output::{ColorTone, ReportPage, TableCell, TableColumn, TextTable};

type LabelledCells = Vec<(&'static str, TableCell)>;

pub(super) fn page(query: &WhatIfQuery, response: &WhatIfResponse) -> ReportPage {
    let mut page = ReportPage::default();
    let existing = impaired(&response.existing);
    if !existing.is_empty() {
        page = page
            .title("partitions that are already impaired")
            .facts(existing);
    }
    for scenario in &response.scenarios {
        page = page
            .title(format!("what if: {}", scenario.name))
            .facts(facts(query, scenario));
        if *query != WhatIfQuery::Any {
            page = page.table(brokers(&scenario.brokers));
        }
    }
    if *query == WhatIfQuery::Any {
        let targets = match response.single_points_of_failure.as_slice() {
            [] => TableCell::toned("none", ColorTone::Good),
            targets => TableCell::list(targets),
        };
        page = page
            .table(worst_cases(&response.scenarios))
            .facts(vec![("single points of failure", targets)]);
    }
    page
}

fn facts(query: &WhatIfQuery, scenario: &ScenarioForecast) -> LabelledCells {
    let (verdict, is_failure) = match query {
        WhatIfQuery::Add { .. } => ("the new brokers would get the load below".to_owned(), false),
        WhatIfQuery::Remove { .. } => ("nothing prevents the removal".to_owned(), false),
        WhatIfQuery::Grow { .. } => ("no disk would be full".to_owned(), false),
        _ => (advice::sentences(scenario).concat(), true),
    };
    let problems = scenario.problems.iter();
    let mut facts: LabelledCells = problems
        .map(|problem| ("problem", TableCell::toned(problem, ColorTone::Bad)))
        .collect();
    if facts.is_empty() {
        facts.push(("ok", TableCell::toned(verdict, ColorTone::Good)));
    }
    if is_failure {
        let quorum = scenario.quorum;
        facts.push((
            "quorum",
            format!("{} of {} voters left", quorum.alive_after, quorum.voters).into(),
        ));
        facts.push(("leader changes", scenario.leader_changes.to_string().into()));
        facts.extend(partitions(
            "one replica left",
            &scenario.partitions.single_replica,
        ));
        facts.extend(scenario.coordinators.iter().map(coordinator));
    }
    if let Some(moves) = &scenario.moves {
        facts.push((
            if is_failure { "healing" } else { "moves" },
            copies(moves).into(),
        ));
        let obstacles = moves
            .obstacles
            .iter()
            .filter(|obstacle| !scenario.problems.contains(obstacle));
        let label = if is_failure {
            "cannot heal"
        } else {
            "unmet goal"
        };
        facts
            .extend(obstacles.map(|obstacle| (label, TableCell::toned(obstacle, ColorTone::Warn))));
    }
    facts.extend(
        scenario
            .notes
            .iter()
            .map(|note| ("note", note.as_str().into())),
    );
    facts
}

fn impaired(impact: &PartitionImpact) -> LabelledCells {
    let conditions = [
        partitions("no complete replica", &impact.lost),
        partitions("offline", &impact.offline),
        partitions("awaiting an unclean election", &impact.unclean_election),
        partitions("rejecting acks=all", &impact.read_only),
        partitions("one in-sync replica", &impact.single_replica),
    ];
    conditions.into_iter().flatten().collect()
}

fn partitions(label: &'static str, sample: &PartitionSample) -> Option<(&'static str, TableCell)> {
    (sample.count > 0).then(|| (label, TableCell::toned(sample.examples(), ColorTone::Warn)))
}

fn coordinator(forecast: &CoordinatorForecast) -> (&'static str, TableCell) {
    let (label, count, tone) = match forecast.unavailable.len() {
        0 => ("fails over", forecast.leader_changes, ColorTone::Plain),
        count => ("unavailable", count, ColorTone::Bad),
    };
    let text = format!(
        "the {}, for {count} of {} partitions of {}",
        forecast.service, forecast.partition_count, forecast.topic
    );
    (label, TableCell::toned(text, tone))
}

fn copies(moves: &MoveForecast) -> String {
    let replicas = match moves.replicas {
        0 => return "no replica would be copied".to_owned(),
        1 => "1 replica".to_owned(),
        count if moves.is_truncated => format!("at least {count} replicas"),
        count => format!("{count} replicas"),
    };
    let Some((bytes, seconds)) = moves.bytes.zip(moves.seconds) else {
        return format!("{replicas} of unknown size to copy");
    };
    format!(
        "{replicas} to copy: {}, about {} at {}/s per broker",
        quantity::size(bytes),
        quantity::duration(Duration::from_secs(seconds.max(1))),
        quantity::size(moves.bytes_per_second)
    )
}

fn brokers(brokers: &[BrokerForecast]) -> TextTable {
    let texts = ["BROKER", "RACK", "WHEN"].map(TableColumn::new);
    let numbers = ["REPLICAS", "LEADERS", "IN/S", "OUT/S", "SIZE", "DISK"].map(TableColumn::number);
    let mut table = TextTable::new(texts.into_iter().chain(numbers).collect());
    for broker in brokers {
        let stages = [
            (
                "now",
                broker.before,
                broker.before != ForecastLoad::default(),
            ),
            (
                if broker.is_down { "down" } else { "after" },
                broker.after,
                true,
            ),
            (
                "after moves",
                broker.settled,
                broker.settled != broker.after,
            ),
        ];
        for (stage, load, _) in stages.into_iter().filter(|(_, _, is_shown)| *is_shown) {
            let disk = load.disk_percent.map(|percent| format!("{percent}%"));
            let row = vec![
                broker.id.to_string().into(),
                TableCell::optional(broker.rack.as_ref()),
                stage.into(),
                load.replicas.to_string().into(),
                load.leaders.to_string().into(),
                bytes(load.bytes_in),
                bytes(load.bytes_out),
                bytes(load.bytes),
                disk.as_deref().unwrap_or("unknown").into(),
            ];
            table.push(broker.id.to_string(), row);
        }
    }
    table
}

fn bytes(count: Option<u64>) -> TableCell {
    count.map_or_else(
        || "unknown".into(),
        |count| TableCell::bytes(count.try_into().ok()),
    )
}

fn worst_cases(scenarios: &[ScenarioForecast]) -> TextTable {
    let texts = ["WORST CASE", "QUORUM"].map(TableColumn::new);
    let numbers =
        ["LOST", "UNCLEAN", "OFFLINE", "READ ONLY", "ONE REPLICA"].map(TableColumn::number);
    let mut table = TextTable::new(texts.into_iter().chain(numbers).collect());
    for scenario in scenarios {
        let quorum = if scenario.quorum.has_majority {
            "holds"
        } else {
            "lost"
        };
        let impact = &scenario.partitions;
        let samples = [
            &impact.lost,
            &impact.unclean_election,
            &impact.offline,
            &impact.read_only,
            &impact.single_replica,
        ];
        let mut row = vec![TableCell::from(scenario.name.as_str()), quorum.into()];
        row.extend(samples.map(|sample| TableCell::from(sample.count.to_string())));
        table.push(&scenario.name, row);
    }
    table
}
