//! `kcli remote check`.

use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, RandomState};

use client::Admin;
use futures_util::future::join_all;
use tiering::queries::{RemoteCheckPhase, RemoteCheckQuery, RemoteCheckResponse, RemoteCheckStep};

use super::brokers;
use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::output::{ColorTone, RowFields, fact, note};

pub(super) const NOTES: &str = "\
Each broker writes test objects with its own credentials, and deletes them again. The step `shared` \
verifies that it sees the objects of the other brokers. The command requires Alter on the cluster, and \
exits with 10 if a step fails or a broker is down.";

const GCS_HINT: &str = "  hint: if the role is granted, check the access scopes of the VM (the default is read-only), \
or on GKE the Workload Identity of the pod";

type BrokerStep = (i32, RemoteCheckStep);

/// Runs the check on all brokers at once.
pub(super) async fn run(context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let (remote, fenced) = brokers::with_bucket(&admin).await?;
    let (mut steps, mut configured) = (Vec::new(), Vec::new());
    for id in fenced {
        steps.push(step(id, "connect", Some("the broker is fenced".to_owned())));
    }
    for (&id, status) in &remote.brokers {
        match status {
            Ok(status) if status.bucket.is_some() => configured.push(id),
            Ok(_) => {
                let error = "the broker has no bucket; set raudal.remote.url";
                steps.push(step(id, "configuration", Some(error.to_owned())));
            }
            Err(error) => steps.push(step(id, "connect", Some(error.to_string()))),
        }
    }
    steps.extend(check_brokers(&admin, &configured).await?);
    steps.sort_by_key(|(id, _)| *id);
    let bucket = |id: &i32| remote.brokers.get(id)?.as_ref().ok()?.bucket.as_ref();
    let rows = RowFields::new(|(id, step): &BrokerStep| format!("{id}/{}", step.name))
        .number("BROKER", "broker", |(id, _)| fact(id))
        .text("BUCKET", "bucket", |(id, _)| fact(bucket(id)))
        .text("STEP", "step", |(_, step)| fact(&step.name))
        .number("MS", "durationMs", |(_, step)| fact(step.duration_ms))
        .text("RESULT", "result", |(_, step)| match step.error {
            Some(_) => fact("failed").toned(ColorTone::Bad),
            None => fact("ok").toned(ColorTone::Good),
        })
        .json_only("missingPermission", |(_, step)| {
            fact(&step.missing_permission)
        })
        .json_only("error", |(_, step)| fact(&step.error));
    context.output.print(&rows.report(&steps))?;
    let mut result = Ok(());
    for (id, step) in &steps {
        if let Some(error) = &step.error {
            note(&format!("error: broker {id}: {}: {error}", step.name));
            result = Err(CommandFailure::reported(ExitReason::Unhealthy));
        }
        if let Some(permission) = &step.missing_permission {
            note(&format!("  hint: missing permission: {permission}"));
            if permission.starts_with("storage.") {
                note(GCS_HINT);
            }
        }
    }
    result
}

/// Runs the three phases. Only the brokers that pass the first one take part in the others.
async fn check_brokers(admin: &Admin, ids: &[i32]) -> Result<Vec<BrokerStep>> {
    let token = RandomState::new().hash_one(ids);
    let query = |phase| RemoteCheckQuery { token, phase };
    let (mut steps, mut writers) = (Vec::new(), Vec::new());
    for (id, response) in ask_each(admin, ids, query(RemoteCheckPhase::Probe)).await {
        match response {
            Ok(response) => {
                if response.steps.iter().all(|step| step.error.is_none()) {
                    writers.push(id);
                }
                steps.extend(response.steps.into_iter().map(|step| (id, step)));
            }
            Err(failure) if failure.exit == ExitReason::Denied => return Err(failure),
            Err(failure) => steps.push(step(id, "connect", Some(failure.message))),
        }
    }
    for (id, response) in ask_each(admin, &writers, query(RemoteCheckPhase::ListMarkers)).await {
        let error = match response {
            Ok(response) => unseen(&writers, &response.markers),
            Err(failure) => Some(failure.message),
        };
        steps.push(step(id, "shared", error));
    }
    for (id, response) in ask_each(admin, &writers, query(RemoteCheckPhase::DeleteMarker)).await {
        if let Err(failure) = response {
            steps.push(step(id, "cleanup", Some(failure.message)));
        }
    }
    Ok(steps)
}

async fn ask_each(
    admin: &Admin,
    ids: &[i32],
    query: RemoteCheckQuery,
) -> Vec<(i32, Result<RemoteCheckResponse>)> {
    let responses = ids.iter().map(|&id| async move {
        let response = admin.ask(id, RemoteCheckQuery::SUBJECT, &query).await;
        (id, response.map_err(CommandFailure::from))
    });
    join_all(responses).await
}

/// The error of a broker that did not find the markers of all writers.
fn unseen(writers: &[i32], markers: &[i32]) -> Option<String> {
    let missing: BTreeSet<i32> = writers
        .iter()
        .copied()
        .filter(|id| !markers.contains(id))
        .collect();
    (!missing.is_empty()).then(|| {
        format!(
            "it does not see the objects of {}; all brokers need the same bucket, or the same shared file system",
            inspect::brokers::named(&missing)
        )
    })
}

fn step(id: i32, name: &str, error: Option<String>) -> BrokerStep {
    let step = RemoteCheckStep {
        name: name.to_owned(),
        error,
        ..RemoteCheckStep::default()
    };
    (id, step)
}
