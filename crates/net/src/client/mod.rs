//! Client connections: one task each, many requests in flight.
//!
//! ```no_run
//! # async fn example() -> Result<(), net::client::Error> {
//! use net::client::{ClientConnection, ClientConnectionOptions};
//! use protocol::messages::api_versions::ApiVersionsRequest;
//!
//! let options = ClientConnectionOptions::default();
//! let connection = ClientConnection::connect("127.0.0.1", 9092, options).await?;
//! let first = connection.send(&ApiVersionsRequest::default(), 0)?;
//! let second = connection.send(&ApiVersionsRequest::default(), 0)?; // does not wait for the first
//! println!("{:?} {:?}", first.await?, second.await?);
//! # Ok(())
//! # }
//! ```

mod connection;
mod driver;
mod error;
mod response;

pub use connection::{ClientConnection, ClientConnectionOptions};
pub use error::Error;
pub use response::{RawResponse, ResponseFuture};

#[cfg(test)]
mod tests;
