//! Reduces a failing seed to the faults that its violation needs. Each attempt is a child process.

mod omission;

use anyhow::{Context as _, Result};

use crate::seeds::{command_for, output_of};

/// A run prints each fault on a line that begins with this text and the fault's name.
pub(crate) const FAULT_LINE: &str = "fault ";

pub(crate) fn run(seed: u64) -> Result<()> {
    let command_without = |omitted: &[String]| {
        let mut command = command_for(seed);
        if !omitted.is_empty() {
            command.extend(["--without".to_owned(), omitted.join(",")]);
        }
        command
    };
    let (_, mut smallest) = output_of(&command_without(&[]))?;
    let invariant = violated_invariant(&smallest)
        .with_context(|| format!("seed {seed} violates no invariant:\n{smallest}"))?
        .to_owned();
    let faults = fault_names(&smallest);
    println!("{invariant} is violated with {} faults", faults.len());
    let omitted = omission::find(faults, |omitted| -> Result<_> {
        let (_, output) = output_of(&command_without(omitted))?;
        let faults = fault_names(&output);
        let is_same = violated_invariant(&output) == Some(&invariant);
        let verdict = if is_same { "violated" } else { "not violated" };
        println!("{verdict} with the faults {}", faults.join(","));
        if is_same {
            smallest = output;
        }
        Ok(is_same.then_some(faults))
    })?;
    let command = command_without(&omitted).join(" ");
    println!("\n{smallest}repeat it with: {command} --trace");
    Ok(())
}

fn violated_invariant(output: &str) -> Option<&str> {
    let mut lines = output.lines();
    lines.find_map(|line| line.strip_prefix("violated ")?.split(':').next())
}

fn fault_names(output: &str) -> Vec<String> {
    let name = |line: &str| Some(line.strip_prefix(FAULT_LINE)?.split(' ').next()?.to_owned());
    output.lines().filter_map(name).collect()
}
