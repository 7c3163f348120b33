//! The integration tests, in one program so that it is linked once.

mod hostile;
mod kafka_oracle;
