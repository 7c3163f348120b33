//! The mutant that this process runs. `cargo xtask mutants` adds this module to its copy of crate `types`.

use std::sync::OnceLock;

static ENABLED: OnceLock<String> = OnceLock::new();

/// Enables a mutant for all threads. Returns false if `table`, the text of `mutants.txt`, has none of that name.
pub fn enable(name: &str, table: &str) -> bool {
    table.contains(&format!("\n\n{name}\n")) && ENABLED.set(name.to_owned()).is_ok()
}

/// Whether this process runs the mutant. A test program gets its name from `MUTANT`.
pub fn is(name: &str) -> bool {
    ENABLED.get_or_init(|| std::env::var("MUTANT").unwrap_or_default()) == name
}
