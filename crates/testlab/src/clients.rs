//! Clients that give up soon, because a broker may be suspended before it responds.

use std::time::Duration;

use client::{Address, Admin, Client, Config, Result};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest time that a call of such a client takes.
pub const API_TIMEOUT: Duration = Duration::from_secs(10);

/// A client with short timeouts.
///
/// # Errors
/// No broker answers.
pub async fn connect(bootstrap: Vec<Address>, name: &str) -> Result<Client> {
    let config = Config {
        client_id: name.to_owned(),
        request_timeout: REQUEST_TIMEOUT,
        connect_timeout: REQUEST_TIMEOUT,
        api_timeout: API_TIMEOUT,
        ..Config::new(bootstrap)
    };
    Client::connect(config).await
}

/// An admin client with short timeouts.
///
/// # Errors
/// No broker answers.
pub async fn admin(bootstrap: Vec<Address>) -> Result<Admin> {
    Ok(Admin::new(connect(bootstrap, "admin").await?))
}
