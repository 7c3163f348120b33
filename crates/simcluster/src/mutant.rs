//! The switch for the deliberate bugs that `cargo xtask mutants` builds into the product.

use anyhow::{Result, bail};

/// Enables the mutant on all nodes.
pub(crate) fn enable(name: &str) -> Result<()> {
    #[cfg(mutants)]
    if types::mutant::enable(name, include_str!("../mutants.txt")) {
        return Ok(());
    }
    bail!(
        "this build has no mutant {name}; `cargo xtask mutants` builds those in crates/simcluster/mutants.txt"
    )
}
