//! The context of every route: the registry's state, the request, the authorizer, and the records
//! to append.
//!
//! A subject uses the ACLs of its topic: `orders-value` those of `orders`, and any other subject
//! those of the topic with the same name.

use std::collections::BTreeSet;
use std::fmt::Display;

use schemas::wire::SchemaId;
use schemas::{WorkBudget, json_text};
use security::acl::{Authorizer, CLUSTER, Operation, ResourceKind};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use crate::settings::RegistryMode;
use crate::state::SchemaVersion;
use crate::{RegistryRecord, RegistryRequest, RegistryResponse, RegistryState, subject};

/// For parsing and comparing schemas: about a second.
const STEPS: usize = 10_000_000;
/// In a body, where the schema is one string. A value of two bytes may take hundreds in memory.
const BODY_VALUES_MAX: usize = 10_000;

/// The result of a route. An error is an HTTP response too.
pub(super) type RouteResult<T = RegistryResponse> = Result<T, RegistryResponse>;

pub(super) struct RegistryRequestContext<'a> {
    pub(super) state: &'a RegistryState,
    pub(super) call: &'a RegistryRequest,
    pub(super) authorizer: Authorizer<'a>,
    /// The schema context of subjects that specify none.
    pub(super) context: String,
    pub(super) budget: WorkBudget,
    /// See [`super::RegistryDecision::warnings`].
    pub(super) warnings: Vec<String>,
    pub(super) records: Vec<RegistryRecord>,
    /// The highest schema id that these records assign.
    pub(super) given_id: i32,
}

impl<'a> RegistryRequestContext<'a> {
    pub(super) fn new(
        state: &'a RegistryState,
        call: &'a RegistryRequest,
        authorizer: Authorizer<'a>,
        context: String,
    ) -> Self {
        Self {
            state,
            call,
            authorizer,
            context,
            budget: WorkBudget::new(STEPS),
            warnings: Vec::new(),
            records: Vec::new(),
            given_id: 0,
        }
    }

    /// Parses the body. Callers check rights first. As in Confluent's registry, a number or a boolean may stand for a
    /// string: all of them are quoted here, and the other fields are read by [`crate::quoted_values`].
    pub(super) fn body<T: DeserializeOwned>(&self) -> RouteResult<T> {
        let unexpected = |error: serde_json::Error| {
            let code = if error.is_data() { 422 } else { 400 };
            RegistryResponse::error(
                code,
                format_args!("The body is not the expected JSON: {error}"),
            )
        };
        let body = self.call.body.trim_start_matches('\u{feff}');
        serde_json::from_str::<IgnoredAny>(body).map_err(unexpected)?;
        if json_text::value_count(body) > BODY_VALUES_MAX {
            let message = format_args!("The body has more than {BODY_VALUES_MAX} JSON values");
            return Err(RegistryResponse::error(422, message));
        }
        serde_json::from_str(&json_text::with_quoted_scalars(body)).map_err(unexpected)
    }

    /// The subject that a name stands for: in its context, and followed if it is an alias.
    pub(super) fn subject(&self, name: &str) -> String {
        let own = subject::qualify(name, &self.context);
        let alias = self
            .state
            .configs
            .get(&own)
            .and_then(|it| it.alias.as_deref());
        match alias.filter(|it| !it.is_empty()) {
            Some(alias) => subject::qualify(alias, subject::split(&own).0),
            None => own,
        }
    }

    /// The same for reading: a subject that the default context lacks is looked for in the others.
    pub(super) fn subject_anywhere(&self, name: &str) -> String {
        let own = self.subject(name);
        if self.state.subjects.contains_key(&*own)
            || own.starts_with(":.")
            || name.starts_with(":.")
        {
            return own;
        }
        let mut others = self.state.contexts.keys().map(|it| subject::join(it, &own));
        others
            .find(|it| self.state.subjects.contains_key(&**it))
            .unwrap_or(own)
    }

    /// For a context it takes the right on the cluster.
    pub(super) fn authorize(&self, operation: Operation, scope: &str) -> bool {
        match subject::topic_of(scope) {
            "" => self
                .authorizer
                .authorize(operation, ResourceKind::Cluster, CLUSTER),
            topic => self
                .authorizer
                .authorize(operation, ResourceKind::Topic, topic),
        }
    }

    pub(super) fn require(&self, operation: Operation, scope: &str) -> RouteResult<()> {
        let resource = || match subject::topic_of(scope) {
            "" => "the cluster".to_owned(),
            topic => format!("the topic {topic}"),
        };
        let error = || {
            RegistryResponse::error(
                40301,
                format_args!(
                    "This request requires the {operation} permission on {}",
                    resource()
                ),
            )
        };
        self.authorize(operation, scope)
            .then_some(())
            .ok_or_else(error)
    }

    /// A user who may read a schema may read all that it refers to.
    pub(super) fn may_read(&self, version: &'a SchemaVersion) -> bool {
        let (mut waiting, mut seen) = (vec![version], BTreeSet::new());
        while let Some(version) = waiting.pop() {
            if self.authorize(Operation::Describe, &version.subject) {
                return true;
            }
            waiting.extend(
                self.state
                    .referring_to(version)
                    .filter(|it| seen.insert(it.subject_and_version())),
            );
        }
        false
    }

    pub(super) fn require_writable(&self, scope: &str) -> RouteResult<()> {
        match self.state.mode_of(scope) {
            RegistryMode::ReadWrite | RegistryMode::Import => Ok(()),
            RegistryMode::ReadOnly | RegistryMode::ReadOnlyOverride => {
                Err(RegistryResponse::error(
                    42205,
                    format_args!("Subject {scope} is in read-only mode"),
                ))
            }
        }
    }

    /// The version that a path names, if the user may read it. `latest` is never a deleted one unless `with_deleted` says so.
    pub(super) fn find(
        &self,
        subject: &str,
        number: &str,
        with_deleted: bool,
    ) -> RouteResult<&'a SchemaVersion> {
        let is_shown = |it: &&SchemaVersion| with_deleted || !it.is_deleted;
        let found = match parse_version(number)? {
            None => self.state.versions(subject).rfind(is_shown),
            Some(number) => self.state.version(subject, number).filter(is_shown),
        };
        if let Some(found) = found.filter(|it| self.may_read(it)) {
            return Ok(found);
        }
        self.require(Operation::Describe, subject)?;
        self.require_versions(subject, with_deleted)?;
        Err(RegistryResponse::error(
            40402,
            format_args!("Version {number} not found."),
        ))
    }

    pub(super) fn require_versions(&self, subject: &str, with_deleted: bool) -> RouteResult<()> {
        let has_some = self
            .state
            .versions(subject)
            .any(|it| with_deleted || !it.is_deleted);
        has_some.then_some(()).ok_or_else(|| no_subject(subject))
    }
}

/// `None` is the latest.
pub(super) fn parse_version(text: &str) -> RouteResult<Option<i32>> {
    match text.trim().parse() {
        Ok(number @ 1..) => Ok(Some(number)),
        Ok(-1) => Ok(None),
        _ if text.trim().eq_ignore_ascii_case("latest") => Ok(None),
        _ => Err(RegistryResponse::error(
            42202,
            format_args!(
                "'{text}' is not a valid version: use a number from 1 to 2^31-1, or \"latest\""
            ),
        )),
    }
}

/// A version as the API shows it.
pub(super) fn entity(version: &SchemaVersion) -> Value {
    let mut shown = json!({
        "subject": version.subject,
        "version": version.number,
        "id": version.id,
        "guid": SchemaId::Guid(version.stored.guid).to_string(),
    });
    extend(&mut shown, json!(version.stored.content));
    if version.is_deleted {
        shown["deleted"] = json!(true);
    }
    shown
}

/// Adds the fields of one object to another.
pub(super) fn extend(object: &mut Value, more: Value) {
    if let (Value::Object(object), Value::Object(more)) = (object, more) {
        object.extend(more);
    }
}

pub(super) fn no_route() -> RegistryResponse {
    RegistryResponse::error(404, "HTTP 404 Not Found")
}

pub(super) fn no_content() -> RegistryResponse {
    RegistryResponse {
        status: 204,
        ..RegistryResponse::json(())
    }
}

pub(super) fn no_subject(subject: &str) -> RegistryResponse {
    RegistryResponse::error(40401, format_args!("Subject '{subject}' not found."))
}

pub(super) fn invalid_subject() -> RegistryResponse {
    RegistryResponse::error(
        42208,
        "A subject must have 1 to 1000 bytes, at most one context, and no control characters",
    )
}

pub(super) fn invalid_schema(reason: impl Display) -> RegistryResponse {
    RegistryResponse::error(42201, format_args!("Invalid schema: {reason}"))
}

pub(super) fn too_large() -> RegistryResponse {
    RegistryResponse::error(
        42209,
        "The schema is too large: its record must be smaller than 1,000,000 bytes",
    )
}
