//! A user who asks, and keeps the answers.

use net::client::{ClientConnection, ClientConnectionOptions};
use net::login::SaslAccount;
use protocol::Request;
use security::sasl::SaslMechanism;
use testkit::eventually_async;
use types::ErrorCode;

use crate::support::TIMEOUT;

/// A server that has just started says these for a while.
const BUSY: [ErrorCode; 3] = [
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::NotCoordinator,
];

/// What a code is about, and the code.
pub(super) type Codes = Vec<(String, i32)>;

/// One code that is about the whole request.
pub(super) fn one(code: i16) -> Codes {
    vec![(String::new(), code.into())]
}

/// The codes of a list, by a field that names what each is about. With a third field, the code is that of its first part.
macro_rules! each {
    ($list:expr, $name:ident) => {
        $list
            .iter()
            .map(|it| (it.$name.to_string(), i32::from(it.error_code)))
            .collect()
    };
    ($list:expr, $name:ident, $parts:ident) => {
        $list
            .iter()
            .map(|it| (it.$name.to_string(), i32::from(it.$parts[0].error_code)))
            .collect()
    };
}
pub(super) use each;

pub(super) struct Visitor {
    pub(super) user: String,
    connection: ClientConnection,
    asked: usize,
    /// The number of the request, its name with what the code is about, and the code.
    pub(super) answers: Vec<((usize, String), i32)>,
}

impl Visitor {
    pub(super) async fn new(port: u16, user: &str, password: &str) -> Self {
        let account = SaslAccount {
            mechanism: SaslMechanism::Plain,
            user: user.to_owned(),
            password: password.to_owned(),
            is_delegation: false,
        };
        let connected = ClientConnection::connect_as(
            "localhost",
            port,
            None,
            &account,
            ClientConnectionOptions::default(),
        );
        let (connection, _session) = connected.await.expect("logged in");
        Self {
            user: user.to_owned(),
            connection,
            asked: 0,
            answers: Vec::new(),
        }
    }

    /// Asks in the newest version.
    pub(super) async fn ask<R: Request>(
        &mut self,
        request: R,
        codes: impl Fn(&R::Response) -> Codes,
    ) -> R::Response {
        self.ask_in(*R::KEY.versions().end(), request, codes).await
    }

    /// Asks in that version. Topics have names only in older ones of some requests.
    pub(super) async fn ask_in<R: Request>(
        &mut self,
        version: i16,
        request: R,
        codes: impl Fn(&R::Response) -> Codes,
    ) -> R::Response {
        let (response, codes) = eventually_async(TIMEOUT, async || {
            let response = self.connection.request(&request, version).await;
            let response = response.expect("answered");
            let codes = codes(&response);
            let is_busy = |code: i32| BUSY.iter().any(|busy| i32::from(busy.to_wire()) == code);
            if codes.iter().any(|(_of, code)| is_busy(*code)) {
                return Err(codes);
            }
            Ok((response, codes))
        })
        .await;
        self.asked += 1;
        let row = |of: String| {
            (
                self.asked,
                format!("{:?} {of}", R::KEY).trim_end().to_owned(),
            )
        };
        let answers = codes.into_iter().map(|(of, code)| (row(of), code));
        self.answers.extend(answers);
        response
    }
}
