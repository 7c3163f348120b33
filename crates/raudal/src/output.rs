//! What a command prints for the person who runs it. A running node logs instead.

#[expect(clippy::print_stdout, reason = "the command's result")]
pub(crate) fn say(text: &str) {
    println!("{text}");
}
