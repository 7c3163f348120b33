//! Sends a member's request to its coordinator and waits for the response.

use std::time::Duration;

use protocol::Request as Wire;

use super::member::{Request, Response, is_about_coordinator};
use crate::client::ConnectionPurpose;
use crate::connection::BrokerConnection;
use crate::{Client, Error, Result};

/// The first version of `LeaveGroup` for several members.
const LEAVE_MANY_SINCE: i16 = 3;

/// Sends a request to the group's coordinator. `purpose` selects the second connection if an
/// earlier request still occupies the usual one.
///
/// # Errors
/// Connection errors, and error codes that are about the coordinator and not about the member.
pub(super) async fn exchange(
    client: &Client,
    group: &str,
    purpose: ConnectionPurpose,
    timeout: Duration,
    request: Request,
) -> Result<Response> {
    let node_id = client.coordinator_id(group).await?;
    let connection = client.broker_on(purpose, node_id).await?;
    let to = To {
        connection: &connection,
        timeout,
        group,
    };
    match request {
        Request::Join(request) => {
            let response = to.send(&request).await?;
            to.check(response.error_code)?;
            Ok(Response::Join(response))
        }
        Request::Sync(request) => {
            let response = to.send(&request).await?;
            to.check(response.error_code)?;
            Ok(Response::Sync(response))
        }
        Request::Heartbeat(request) => {
            let response = to.send(&request).await?;
            to.check(response.error_code)?;
            Ok(Response::Heartbeat(response))
        }
        Request::Leave(mut request) => {
            match connection.version(protocol::ApiKey::LeaveGroup)? {
                LEAVE_MANY_SINCE.. => request.member_id = protocol::Str::new(),
                _ => request.members.clear(),
            }
            let response = to.send(&request).await?;
            to.check(response.error_code)?;
            Ok(Response::Leave(response))
        }
        Request::Modern(request) => {
            let response = to.send(&request).await?;
            to.check(response.error_code)?;
            Ok(Response::Modern(response))
        }
    }
}

struct To<'a> {
    connection: &'a BrokerConnection,
    timeout: Duration,
    group: &'a str,
}

impl To<'_> {
    async fn send<R: Wire>(&self, request: &R) -> Result<R::Response> {
        let version = self.connection.version(R::KEY)?;
        let sent = self
            .connection
            .send_within(request, version, self.timeout)?;
        let answer = sent.await;
        answer.map_err(|error| self.connection.error(R::KEY, &error))
    }

    fn check(&self, code: i16) -> Result<()> {
        match is_about_coordinator(code) {
            true => Error::check(code, None, || format!("group {}", self.group)),
            false => Ok(()),
        }
    }
}
