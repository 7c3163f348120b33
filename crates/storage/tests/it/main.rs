//! The integration tests, in one program so that it is linked once.

mod golden;
mod hostile;
mod kafka_oracle;
mod model;
mod support;
