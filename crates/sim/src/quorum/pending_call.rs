//! Requests to the active controller. Each becomes an event for the engine and awaits its response.

use controller::active::{ControllerEvent, ControllerReplyFuture, ControllerRequestError, reply};
use rpc::alter_partitions::IsrProposals;
use rpc::{AlterPartitionOutcome, ForwardResult, HeartbeatResult, RegistrationResult};
use types::{ErrorCode, NodeId};

use crate::message::{SimControllerRequest, SimControllerResponse};

/// A request that has no response yet.
#[derive(Debug)]
pub struct PendingControllerCall {
    /// The requesting node.
    pub from: NodeId,
    /// Its process number.
    pub process: u32,
    /// Its request number.
    pub number: u64,
    response: Awaited,
}

#[derive(Debug)]
enum Awaited {
    Registered(ControllerReplyFuture<RegistrationResult>),
    Beat(ControllerReplyFuture<HeartbeatResult>),
    Altered(ControllerReplyFuture<Vec<AlterPartitionOutcome>>),
    Done(ControllerReplyFuture<ForwardResult>),
}

impl PendingControllerCall {
    /// Asks: makes the event that the engine is to be told.
    pub fn new(
        (from, process): (NodeId, u32),
        number: u64,
        ask: SimControllerRequest,
    ) -> (Self, ControllerEvent) {
        let (response, event) = event(number, ask);
        let controller_call = Self {
            from,
            process,
            number,
            response,
        };
        (controller_call, event)
    }

    /// What the engine has answered, if it has.
    pub fn answer(&mut self) -> Option<Result<SimControllerResponse, ControllerRequestError>> {
        match &mut self.response {
            Awaited::Registered(response) => {
                let registered = response.try_recv().ok()?;
                Some(match registered {
                    Err(error) if is_final(&error) => {
                        Ok(SimControllerResponse::RegistrationRefused)
                    }
                    registered => {
                        registered.map(|it| SimControllerResponse::Registered(it.broker_epoch))
                    }
                })
            }
            Awaited::Beat(response) => Some(known(
                response.try_recv().ok()?.map(SimControllerResponse::Beat),
            )),
            Awaited::Altered(response) => Some(known(
                response
                    .try_recv()
                    .ok()?
                    .map(SimControllerResponse::Altered),
            )),
            Awaited::Done(response) => Some(
                response
                    .try_recv()
                    .ok()?
                    .map(|_done| SimControllerResponse::Done),
            ),
        }
    }
}

fn event(number: u64, ask: SimControllerRequest) -> (Awaited, ControllerEvent) {
    match ask {
        SimControllerRequest::Register(registration) => {
            let (reply, response) = reply();
            let event = ControllerEvent::Register {
                registration,
                reply,
            };
            (Awaited::Registered(response), event)
        }
        SimControllerRequest::Heartbeat(broker, epoch, state) => {
            let (reply, response) = reply();
            let event = ControllerEvent::Heartbeat {
                broker,
                epoch,
                state,
                reply,
            };
            (Awaited::Beat(response), event)
        }
        SimControllerRequest::AlterPartitions(broker, broker_epoch, updates) => {
            let (reply, response) = reply();
            let proposals = IsrProposals {
                broker,
                broker_epoch,
                number,
                updates,
            };
            (
                Awaited::Altered(response),
                ControllerEvent::AlterPartitions { proposals, reply },
            )
        }
        SimControllerRequest::Admin(request) => {
            let (reply, response) = reply();
            let event = ControllerEvent::Forward {
                request: *request,
                quorum: Vec::new(),
                reply,
            };
            (Awaited::Done(response), event)
        }
    }
}

/// Whether another controller would refuse as well. A mistake of the controller is none of the broker's.
fn is_final(error: &ControllerRequestError) -> bool {
    matches!(error, ControllerRequestError::Code { code, .. } if *code != ErrorCode::UnknownServerError)
}

/// A broker that is refused is not the registered process.
fn known(
    response: Result<SimControllerResponse, ControllerRequestError>,
) -> Result<SimControllerResponse, ControllerRequestError> {
    match response {
        Err(error) if is_final(&error) => Ok(SimControllerResponse::Unknown),
        response => response,
    }
}
