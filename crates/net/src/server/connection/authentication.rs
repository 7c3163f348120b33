//! Applies the steps of SASL authentication to a connection.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use security::Principal;
use tokio::time::sleep;

use super::{Pending, ServerConnection, Slot, Stage};
use crate::server::charges::MemoryCharge;
use crate::server::preface::SessionEnd;
use crate::server::rejection_log::{RequestPrefix, log_impersonation, log_refused_login};
use crate::server::sasl_authenticator::{SaslAuthenticator, SaslFrameOutcome, SaslState};
use crate::server::sasl_sessions::{REVOKED, RevocationToken};
use crate::server::stream::ConnectionStream;
use crate::server::{RequestService, ResponseFrame, ServiceReply};

impl<IO: ConnectionStream, S: RequestService> ServerConnection<IO, S> {
    /// `None` if the connection has no authenticator.
    pub(super) fn authentication(
        &mut self,
    ) -> Option<(&SaslAuthenticator, &mut SaslState, Option<&Principal>)> {
        let (sasl_state, principal) =
            (self.sasl_state.as_mut()?, self.context.principal.as_deref());
        Some((
            self.shared.authenticator_of(principal)?,
            sasl_state,
            principal,
        ))
    }

    /// Whether the connection must close at once because its credential is revoked. A later revocation wakes the task.
    pub(super) fn poll_revocation(&mut self, cx: &mut Context<'_>) -> bool {
        let may_read = self.may_read();
        let Some(sasl_state) = &mut self.sasl_state else {
            return false;
        };
        let session = sasl_state.session.as_mut();
        if session.is_none_or(|session| session.poll_revoked(cx).is_pending()) {
            return false;
        }
        // A user who deletes itself gets that response. Any other request in flight, such as a fetch, gets none.
        if !(sasl_state.may_be_deleting_user && may_read && self.slots.len() <= 1) {
            return true;
        }
        sasl_state.session = None;
        self.stage = Stage::Closing(Some(REVOKED));
        cx.waker().wake_by_ref();
        false
    }

    /// What ends the connection after it is handed over to the handler of HTTP/2.
    pub(in crate::server) fn session_end(&self) -> SessionEnd {
        // Deleting the user that all nodes share must not stop replication in the whole cluster.
        let login = self
            .shared
            .authenticator
            .as_ref()
            .zip(self.context.principal.as_ref());
        let is_node = !self.context.has_delegation_token
            && login.is_some_and(|(sasl, principal)| sasl.accounts.is_own_user(principal));
        SessionEnd {
            expiry: self.sasl_state.as_ref().and_then(|sasl| sasl.token_until),
            revocation: self.revocation().filter(|_| !is_node),
        }
    }

    pub(super) fn revocation(&self) -> Option<RevocationToken> {
        let session = self.sasl_state.as_ref()?.session.as_ref()?;
        Some(Arc::clone(&session.token))
    }

    /// Applies a step of the authentication, and queues its response.
    pub(super) fn queue_sasl(
        &mut self,
        outcome: SaslFrameOutcome,
        head: Option<&RequestPrefix>,
        charge: MemoryCharge,
    ) {
        // A listener without one allows only impersonation.
        let (authenticator, counters) = (self.shared.authenticator.as_ref(), &self.shared.counters);
        let reply = match outcome {
            SaslFrameOutcome::Evaluating(evaluation) => {
                let reply = Pending::Login(evaluation);
                return self.slots.push_back(Slot { charge, reply });
            }
            SaslFrameOutcome::Pass(frame) => self.service.dispatch(&self.context, frame),
            SaslFrameOutcome::Answer(answer) => ServiceReply::Now(answer.into()),
            SaslFrameOutcome::Failing(answer, reason) => {
                counters.failed_logins.fetch_add(1, Ordering::Relaxed);
                log_refused_login(&self.context, &reason);
                ServiceReply::Now(answer.into())
            }
            SaslFrameOutcome::In(answer, user) => {
                self.context.has_delegation_token = user.has_delegation_token();
                let session = match user.credential.zip(authenticator) {
                    Some((credential, sasl)) => {
                        let session = self.shared.sessions.open(credential, &*sasl.accounts);
                        if session.is_none() {
                            return self.queue(ServiceReply::Close(REVOKED), charge);
                        }
                        session
                    }
                    None => None,
                };
                if let Some(sasl_state) = &mut self.sasl_state {
                    sasl_state.session = session;
                }
                counters.logins.fetch_add(1, Ordering::Relaxed);
                if self.context.principal.is_none() {
                    self.frames.allow(self.shared.limits.max_frame_bytes);
                    if self.shared.accepts_preface {
                        self.stage = Stage::First;
                    }
                } else if authenticator.is_none() {
                    log_impersonation(&self.context, &user.principal);
                }
                // After a re-authentication, the same user may have other groups.
                self.context.principal = Some(Arc::new(user.principal));
                ServiceReply::Now(answer.into())
            }
            SaslFrameOutcome::Refused(answer, reason) => {
                // Without a reason it was counted when it was failing.
                let count = u64::from(!reason.is_empty());
                counters.failed_logins.fetch_add(count, Ordering::Relaxed);
                match head {
                    _ if reason.is_empty() => {}
                    None => log_refused_login(&self.context, &reason),
                    Some(head) => head.log_refused(&self.context, &reason),
                }
                self.stage = Stage::Closing(Some("not authenticated"));
                // Those who guess passwords wait, too.
                let delay = authenticator.map_or(Duration::ZERO, |sasl| sasl.failure_delay);
                let delayed = |response: Option<ResponseFrame>| {
                    ServiceReply::Later(Box::pin(async move {
                        sleep(delay).await;
                        response
                    }))
                };
                self.queue(delayed(answer.map(ResponseFrame::from)), charge);
                // kafka-python discards a response that it reads together with the end of the connection.
                return self.queue(delayed(None), MemoryCharge::default());
            }
        };
        self.queue(reply, charge);
    }

    /// Continues a login whose step on another thread has finished.
    pub(super) fn resume_login(&mut self, cx: &mut Context<'_>) {
        if let Some(&mut Slot {
            charge,
            reply: Pending::Login(ref mut evaluation),
        }) = self.slots.back_mut()
            && let Poll::Ready(evaluated) = evaluation.as_mut().poll(cx)
            && let Some((authenticator, sasl_state, principal)) = self.authentication()
        {
            let outcome = authenticator.on_evaluated(sasl_state, principal, evaluated);
            self.slots.pop_back();
            self.queue_sasl(outcome, None, charge);
        }
    }
}
