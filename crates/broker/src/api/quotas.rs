//! `DescribeClientQuotas` and `AlterClientQuotas`. The image has the quotas, and the active controller changes them.

use std::collections::BTreeMap;

use bytes::Bytes;
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::Str;
use protocol::frame::decode_body;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, ResponseEntryData,
};
use protocol::messages::describe_client_quotas::{
    ComponentData, DescribeClientQuotasRequest, DescribeClientQuotasResponse, EntityData,
    EntryData, ValueData,
};
use security::acl::Operation;
use security::quota::{Clients, Whom};
use types::ErrorCode;

use super::cluster_wide::WHY;
use super::{RequestContext, forward};

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

pub(crate) fn alter(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    if ctx.authorize_cluster(Operation::AlterConfigs) {
        return forward::handle(ctx, body);
    }
    let Ok(request) = decode_body::<AlterClientQuotasRequest>(body, ctx.version()) else {
        return ServiceReply::Close("malformed request");
    };
    let entries = request.entries.into_iter().map(|entry| ResponseEntryData {
        error_code: ErrorCode::ClusterAuthorizationFailed.to_wire(),
        error_message: Some(WHY),
        entity: entry.entity,
    });
    ctx.respond(&AlterClientQuotasResponse {
        entries: entries.collect(),
        ..AlterClientQuotasResponse::default()
    })
}

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: DescribeClientQuotasRequest,
) -> ServiceReply {
    let described = match ctx.authorize_cluster(Operation::DescribeConfigs) {
        false => Err((ErrorCode::ClusterAuthorizationFailed, WHY.to_string())),
        true => Filter::read(&request).map(|filter| filter.find(&ctx.image())),
    };
    ctx.respond(&match described {
        Ok(entries) => DescribeClientQuotasResponse {
            entries: Some(entries),
            ..DescribeClientQuotasResponse::default()
        },
        Err((code, text)) => DescribeClientQuotasResponse {
            error_code: code.to_wire(),
            error_message: Some(text.into()),
            entries: None,
            ..DescribeClientQuotasResponse::default()
        },
    })
}

/// Which quotas a client asks for.
#[derive(Default)]
struct Filter {
    user: Option<Wanted>,
    client_id: Option<Wanted>,
    ip: Option<Wanted>,
    /// Leaves out quotas that are also for something which the filter does not name.
    is_strict: bool,
}

enum Wanted {
    One(Whom),
    Any,
}

impl Filter {
    fn read(request: &DescribeClientQuotasRequest) -> Result<Self, (ErrorCode, String)> {
        let invalid = |text: String| (ErrorCode::InvalidRequest, text);
        let mut filter = Self {
            is_strict: request.strict,
            ..Self::default()
        };
        for component in &request.components {
            let kind = &component.entity_type;
            let place = match &**kind {
                USER => &mut filter.user,
                CLIENT_ID => &mut filter.client_id,
                IP => &mut filter.ip,
                "" => return Err(invalid("Invalid empty entity type.".to_owned())),
                _ => {
                    let text = format!("Unsupported entity type {kind}");
                    return Err((ErrorCode::UnsupportedVersion, text));
                }
            };
            if place.is_some() {
                let text =
                    format!("Entity type {kind} cannot appear more than once in the filter.");
                return Err(invalid(text));
            }
            *place = Some(wanted(component).map_err(invalid)?);
        }
        if filter.ip.is_some() && (filter.user.is_some() || filter.client_id.is_some()) {
            let text = "Invalid entity filter component combination. IP filter component should not be used with \
                        user or clientId filter component.";
            return Err(invalid(text.to_owned()));
        }
        Ok(filter)
    }

    fn find(&self, image: &MetadataImage) -> Vec<EntryData> {
        let mut found: BTreeMap<&Clients, Vec<ValueData>> = BTreeMap::new();
        let quotas = image.quotas().iter();
        for (clients, kind, limit) in quotas.filter(|(clients, ..)| self.has(clients)) {
            found.entry(clients).or_default().push(ValueData {
                key: Str::from_static(kind.key()),
                value: limit.get(),
            });
        }
        let entries = found.into_iter().map(|(clients, values)| EntryData {
            entity: entity(clients),
            values,
        });
        entries.collect()
    }

    fn has(&self, clients: &Clients) -> bool {
        let fits = |wanted: &Option<Wanted>, whom: &Option<Whom>| match (wanted, whom) {
            (None, None) => true,
            (None, Some(_)) => !self.is_strict,
            (Some(_), None) => false,
            (Some(Wanted::Any), Some(_)) => true,
            (Some(Wanted::One(one)), Some(whom)) => one == whom,
        };
        fits(&self.user, &clients.user)
            && fits(&self.client_id, &clients.client_id)
            && fits(&self.ip, &clients.ip)
    }
}

fn wanted(component: &ComponentData) -> Result<Wanted, String> {
    let name = component.r#match.as_deref();
    match (component.match_type, name) {
        // No quota is for an empty name, which stands for the default elsewhere.
        (0, Some(name)) => Ok(Wanted::One(Whom::Named(name.into()))),
        (0, None) => {
            Err("Request specified MATCH_TYPE_EXACT, but set match string to null.".to_owned())
        }
        (1, None) => Ok(Wanted::One(Whom::Default)),
        (2, None) => Ok(Wanted::Any),
        (1 | 2, Some(_)) => {
            let kind = match component.match_type {
                1 => "DEFAULT",
                _ => "SPECIFIED",
            };
            Err(format!(
                "Request specified MATCH_TYPE_{kind}, but also specified a match string."
            ))
        }
        (other, _) => Err(format!("Unknown match type {other}")),
    }
}

fn entity(clients: &Clients) -> Vec<EntityData> {
    let parts = clients.parts().map(|(kind, whom)| EntityData {
        entity_type: Str::from_static(kind),
        entity_name: whom.name().map(Str::from),
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use metadata::v1;
    use security::quota::{Kind, Limit};

    use super::*;
    use crate::api::testing::image_with;

    fn clients(user: Option<&str>, client_id: Option<&str>, ip: Option<&str>) -> Clients {
        let whom = |name: Option<&str>| name.map(Whom::named_or_default);
        Clients {
            user: whom(user),
            client_id: whom(client_id),
            ip: whom(ip),
        }
    }

    /// How many quotas this finds of four: of user ana, of her client app, of all users and of an address.
    fn count(components: &[(&str, i8, Option<&str>)], strict: bool) -> Result<usize, ErrorCode> {
        let of = [
            (clients(Some("ana"), None, None), Kind::Fetch),
            (clients(Some("ana"), Some("app"), None), Kind::Fetch),
            (clients(Some(""), None, None), Kind::Fetch),
            (clients(None, None, Some("10.0.0.1")), Kind::Connections),
        ];
        let records = of.iter().map(|(of, kind)| {
            let limit = Limit::new(1.0);
            v1::Quota::new(of, *kind, limit).into()
        });
        let components = components
            .iter()
            .map(|(kind, match_type, name)| ComponentData {
                entity_type: (*kind).into(),
                match_type: *match_type,
                r#match: name.map(Str::from),
            });
        let request = DescribeClientQuotasRequest {
            components: components.collect(),
            strict,
        };
        let filter = Filter::read(&request).map_err(|(code, _)| code)?;
        Ok(filter.find(&image_with(records.collect())).len())
    }

    #[test]
    fn a_filter_finds_what_kafka_finds() {
        let ana = ("user", 0, Some("ana"));
        assert_eq!(count(&[], false), Ok(4));
        assert_eq!(count(&[], true), Ok(0));
        assert_eq!(count(&[ana], false), Ok(2));
        assert_eq!(count(&[ana], true), Ok(1));
        assert_eq!(count(&[ana, ("client-id", 2, None)], true), Ok(1));
        assert_eq!(count(&[("user", 1, None)], false), Ok(1));
        assert_eq!(count(&[("user", 2, None)], true), Ok(2));
        assert_eq!(count(&[("ip", 0, Some("10.0.0.1"))], true), Ok(1));
        assert_eq!(count(&[("ip", 0, Some("10.0.0.2"))], true), Ok(0));
    }

    #[test]
    fn a_filter_that_makes_no_sense_is_refused() {
        let invalid = Err(ErrorCode::InvalidRequest);
        assert_eq!(count(&[("", 2, None)], false), invalid);
        assert_eq!(
            count(&[("user", 2, None), ("user", 1, None)], false),
            invalid
        );
        assert_eq!(count(&[("user", 0, None)], false), invalid);
        assert_eq!(count(&[("user", 1, Some("ana"))], false), invalid);
        assert_eq!(count(&[("user", 3, None)], false), invalid);
        assert_eq!(count(&[("user", 2, None), ("ip", 2, None)], false), invalid);
        let unknown = Err(ErrorCode::UnsupportedVersion);
        assert_eq!(count(&[("group", 2, None)], false), unknown);
    }
}
