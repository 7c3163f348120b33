//! Kafka's requests that change the set of controllers and voters (KIP-853).
//!
//! These are no decisions on the image. The quorum itself carries them out, which may take a while, and the active
//! controller continues to decide requests meanwhile. Each API has a file, which is the only place that maps its
//! refusals to error codes.

mod add;
mod change;
mod remove;
mod roles;
mod unregister;

use bytes::Bytes;
use protocol::frame::{decode_body, encode_body};
use protocol::{ApiKey, Message, Request};
use rpc::ForwardRequest;

use crate::quorum::QuorumNode;
pub(crate) use change::Error;
pub(crate) use roles::QuorumRoles;

macro_rules! apis {
    ($($variant:ident => $module:ident,)*) => {
        /// The APIs that [`answer`] knows.
        pub(crate) const APIS: &[ApiKey] = &[$(ApiKey::$variant,)*];

        /// Carries out a change of the voters; `None` if the request is another one.
        ///
        /// # Errors
        /// See [`Error`].
        pub(crate) async fn answer(
            quorum: &QuorumNode,
            request: &ForwardRequest,
        ) -> Option<Result<Bytes, Error>> {
            let (version, body) = (request.api_version, request.body.clone());
            Some(match ApiKey::from_wire(request.api_key)? {
                $(ApiKey::$variant => {
                    run(version, body, async |it| $module::answer(quorum, it).await).await
                })*
                _ => return None,
            })
        }
    };
}

apis! {
    AddRaftVoter => add,
    RemoveRaftVoter => remove,
    UnregisterController => unregister,
}

async fn run<R: Request>(
    version: i16,
    body: Bytes,
    answer: impl AsyncFnOnce(R) -> Result<R::Response, Error>,
) -> Result<Bytes, Error>
where
    R::Response: Message,
{
    let invalid = |what: &dyn std::error::Error| Error::Invalid(format!("{}: {what}", R::KEY));
    if !R::KEY.versions().contains(&version) {
        let message = format!("{} has no version {version}", R::KEY);
        return Err(Error::Invalid(message));
    }
    let request = decode_body::<R>(body, version).map_err(|error| invalid(&error))?;
    let response = answer(request).await?;
    encode_body(&response, version).map_err(|error| invalid(&error))
}
