//! Names that the log cannot keep are refused before anything is decided.

use super::refusal::Refusal;
use crate::request::Request;

/// The longest name that the log can keep.
pub(crate) const NAME_BYTES_MAX: usize = 32_767;

impl Request {
    /// Whether the log could keep every name in it.
    ///
    /// # Errors
    /// Which one it could not keep.
    pub fn check_names(&self) -> Result<(), Refusal> {
        let is_long = |name: &str| name.len() > NAME_BYTES_MAX;
        if is_long(self.group_id()) {
            return Err(Refusal::LongId);
        }
        let is_too_long = match self {
            Self::Join(join) => {
                let names = join.protocols.iter().map(|protocol| &protocol.name);
                is_long(&join.protocol_type)
                    || is_long(&join.member_id)
                    || join.group_instance_id.as_deref().is_some_and(is_long)
                    || names.into_iter().any(|name| is_long(name))
            }
            Self::ConsumerHeartbeat(beat) => {
                let texts = [
                    &beat.instance_id,
                    &beat.rack_id,
                    &beat.subscribed_topic_regex,
                    &beat.server_assignor,
                ];
                let mut topics = beat.subscribed_topic_names.iter().flatten();
                is_long(&beat.member_id)
                    || texts
                        .iter()
                        .any(|text| text.as_deref().is_some_and(is_long))
                    || topics.any(|name| is_long(name))
            }
            _ => false,
        };
        match is_too_long {
            true => Err(Refusal::LongName),
            false => Ok(()),
        }
    }
}
