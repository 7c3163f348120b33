//! Converts the balancer's load reports to and from their protobuf messages.

use balance::load::{
    BrokerLoadReport, DirectoryMoveOrder, LoadKey, LoadReportHeader, LoadReportResponse,
    REPORTED_REPLICAS_MAX, ReplicaLoad,
};
use balance::model::DirectoryModel;
use types::{BrokerEpoch, DirectoryId, NodeId, TopicId};

use crate::Error;
use crate::error::{InvalidRequest, invalid};
use crate::proto::control::v1::{
    ReportLoadRequest, ReportLoadResponse, report_load_request as wire, report_load_response,
};
use crate::wire_uuid::{required_uuid, uuid_from_wire, uuid_to_wire};

/// The maximum number of log directories in a report.
const DIRECTORIES_MAX: usize = 1024;
/// The maximum length of a log directory's path.
const PATH_BYTES_MAX: usize = 4096;

pub(crate) fn request_to_wire(report: &BrokerLoadReport) -> ReportLoadRequest {
    let directories = report
        .header
        .directories
        .iter()
        .map(|directory| wire::Directory {
            id: uuid_to_wire(directory.id.0),
            path: directory.path.clone(),
            capacity_bytes: directory.capacity_bytes,
            used_bytes: directory.used_bytes,
            deleted_bytes: directory.deleted_bytes,
            file_system: directory.file_system,
            cordoned: directory.is_cordoned,
        });
    let replicas = report
        .replicas
        .iter()
        .map(|((topic_id, index), load)| wire::Replica {
            topic_id: uuid_to_wire(topic_id.0),
            partition: *index,
            load: load.map(|load| wire::Load {
                directory_id: uuid_to_wire(load.directory.0),
                future_directory_id: load.future.map(|(directory, _)| uuid_to_wire(directory.0)),
                future_bytes: load.future.map_or(0, |(_, bytes)| bytes),
                size_bytes: load.bytes,
                in_sync: load.is_in_sync,
                bytes_in: load.bytes_in,
                bytes_out: load.bytes_out,
            }),
        });
    ReportLoadRequest {
        broker_id: report.header.broker.0,
        broker_epoch: report.header.broker_epoch.0,
        disk_full: report.header.is_disk_full,
        directories: directories.collect(),
        sequence: report.sequence,
        begins_full: report.begins_full,
        last: report.is_last,
        follower_bytes_out: report.follower_bytes_out,
        replicas: replicas.collect(),
    }
}

/// Converts a broker's request.
///
/// # Errors
/// An id is malformed, or a list or a path is too long.
pub fn request_from_wire(request: &ReportLoadRequest) -> Result<BrokerLoadReport, InvalidRequest> {
    if request.replicas.len() > REPORTED_REPLICAS_MAX {
        return Err(invalid("number of replicas"));
    }
    if request.directories.len() > DIRECTORIES_MAX {
        return Err(invalid("number of log directories"));
    }
    let directories = request.directories.iter().map(directory_from_wire);
    let replicas = request.replicas.iter().map(replica_from_wire);
    Ok(BrokerLoadReport {
        header: LoadReportHeader {
            broker: NodeId(request.broker_id),
            broker_epoch: BrokerEpoch(request.broker_epoch),
            is_disk_full: request.disk_full,
            directories: directories.collect::<Result<_, _>>()?,
        },
        sequence: request.sequence,
        begins_full: request.begins_full,
        is_last: request.last,
        follower_bytes_out: request.follower_bytes_out,
        replicas: replicas.collect::<Result<_, _>>()?,
    })
}

fn directory_from_wire(directory: &wire::Directory) -> Result<DirectoryModel, InvalidRequest> {
    if directory.path.len() > PATH_BYTES_MAX {
        return Err(invalid("log directory path"));
    }
    Ok(DirectoryModel {
        id: directory_id(&directory.id)?,
        path: directory.path.clone(),
        capacity_bytes: directory.capacity_bytes,
        used_bytes: directory.used_bytes,
        deleted_bytes: directory.deleted_bytes,
        file_system: directory.file_system,
        is_cordoned: directory.cordoned,
    })
}

fn replica_from_wire(
    replica: &wire::Replica,
) -> Result<(LoadKey, Option<ReplicaLoad>), InvalidRequest> {
    let topic_id = TopicId(required_uuid(&replica.topic_id, "topic id")?);
    let load = replica.load.as_ref().map(load_from_wire).transpose()?;
    Ok(((topic_id, replica.partition), load))
}

fn load_from_wire(load: &wire::Load) -> Result<ReplicaLoad, InvalidRequest> {
    let future = load.future_directory_id.as_deref().map(directory_id);
    Ok(ReplicaLoad {
        directory: directory_id(&load.directory_id)?,
        future: future.transpose()?.map(|id| (id, load.future_bytes)),
        bytes: load.size_bytes,
        is_in_sync: load.in_sync,
        bytes_in: load.bytes_in,
        bytes_out: load.bytes_out,
    })
}

fn directory_id(bytes: &[u8]) -> Result<DirectoryId, InvalidRequest> {
    required_uuid(bytes, "directory id").map(DirectoryId)
}

/// Converts the controller's response.
#[must_use]
pub fn response_to_wire(response: LoadReportResponse) -> ReportLoadResponse {
    let orders = response.directory_moves.into_iter();
    let orders = orders.map(|order| report_load_response::DirectoryMove {
        topic_id: uuid_to_wire(order.partition.0.0),
        partition: order.partition.1,
        directory_id: uuid_to_wire(order.directory.0),
        reason: order.reason,
    });
    ReportLoadResponse {
        wants_full: response.wants_full,
        inflow: response.inflow,
        directory_moves: orders.collect(),
    }
}

pub(crate) fn response_from_wire(
    response: ReportLoadResponse,
) -> Result<LoadReportResponse, Error> {
    let orders = response.directory_moves.into_iter().map(|order| {
        Ok(DirectoryMoveOrder {
            partition: (TopicId(uuid_from_wire(&order.topic_id)?), order.partition),
            directory: DirectoryId(uuid_from_wire(&order.directory_id)?),
            reason: order.reason,
        })
    });
    Ok(LoadReportResponse {
        wants_full: response.wants_full,
        inflow: response.inflow,
        directory_moves: orders.collect::<Result<_, Error>>()?,
    })
}

#[cfg(test)]
mod tests {
    use types::Uuid;

    use super::*;

    const TOPIC: TopicId = TopicId(Uuid::ONE);
    const DISK: DirectoryId = DirectoryId(Uuid::from_bytes([9; 16]));

    fn report() -> BrokerLoadReport {
        let directory = DirectoryModel {
            id: DISK,
            path: "/data".to_owned(),
            capacity_bytes: 1,
            used_bytes: 2,
            deleted_bytes: 3,
            file_system: Some(0),
            is_cordoned: true,
        };
        let load = ReplicaLoad {
            directory: DirectoryId::ZERO,
            future: Some((DISK, 4)),
            bytes: 5,
            is_in_sync: true,
            bytes_in: 6,
            bytes_out: 7,
        };
        BrokerLoadReport {
            header: LoadReportHeader {
                broker: NodeId(8),
                broker_epoch: BrokerEpoch(9),
                is_disk_full: true,
                directories: vec![directory],
            },
            sequence: 10,
            begins_full: false,
            is_last: true,
            follower_bytes_out: 11,
            replicas: vec![((TOPIC, 0), Some(load)), ((TOPIC, 1), None)],
        }
    }

    #[test]
    fn a_load_report_and_its_response_survive_the_wire() {
        assert_eq!(request_from_wire(&request_to_wire(&report())), Ok(report()));
        let order = DirectoryMoveOrder {
            partition: (TOPIC, 3),
            directory: DISK,
            reason: "full".to_owned(),
        };
        let response = LoadReportResponse {
            wants_full: true,
            inflow: 5,
            directory_moves: vec![order],
        };
        assert_eq!(
            response_from_wire(response_to_wire(response.clone())).unwrap(),
            response
        );
    }

    #[test]
    fn an_oversized_or_malformed_load_report_is_rejected() {
        let edits: [fn(&mut ReportLoadRequest); 4] = [
            |request| {
                request.replicas = vec![request.replicas[0].clone(); REPORTED_REPLICAS_MAX + 1];
            },
            |request| {
                request.directories = vec![request.directories[0].clone(); DIRECTORIES_MAX + 1];
            },
            |request| request.directories[0].path = "/".repeat(PATH_BYTES_MAX + 1),
            |request| request.replicas[0].topic_id.truncate(15),
        ];
        for edit in edits {
            let mut request = request_to_wire(&report());
            edit(&mut request);
            assert!(request_from_wire(&request).is_err());
        }
    }
}
