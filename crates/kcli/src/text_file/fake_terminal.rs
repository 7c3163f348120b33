//! A fake terminal for tests.

use std::io::{self, Read};

/// Input that was typed, followed by one Ctrl-D. Reading on after that fails the test, since a real terminal would
/// wait.
#[derive(Debug)]
pub(crate) struct FakeTerminalInput {
    rest: &'static [u8],
    is_ended: bool,
}

impl FakeTerminalInput {
    pub(crate) fn new(text: &'static [u8]) -> Self {
        Self {
            rest: text,
            is_ended: false,
        }
    }
}

impl Read for FakeTerminalInput {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        assert!(!self.is_ended, "reads on after the end");
        self.is_ended = self.rest.is_empty();
        self.rest.read(buffer)
    }
}
