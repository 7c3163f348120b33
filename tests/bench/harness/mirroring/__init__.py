"""The parts of tests/bench/mirror."""
