//! When the counts that heartbeats carry are stored.

use metadata::ManifestCounts;
use metadata::feature::RAUDAL_VERSION;

use super::*;

fn counts(count: u64) -> ManifestCounts {
    ManifestCounts::from_iter([(registration(1).log_dirs[0], count)])
}

/// Broker 1 reports that count for so long.
fn report(scene: &mut Scene, seconds: u32, count: u64) {
    scene.run(seconds, |broker, report| {
        if broker == 1 {
            report.manifest_counts = counts(count);
        }
    });
}

fn stored(scene: &Scene) -> Option<u64> {
    let counts = scene.cluster.image.manifest_counts(NodeId(1))?;
    counts.iter().next().map(|(_, count)| count)
}

fn expire(scene: &mut Scene) {
    scene.silent = vec![1];
    scene.run(5, healthy);
}

fn refuse_connection(scene: &mut Scene) {
    let (broker, epoch) = (NodeId(1), scene.cluster.epoch(NodeId(1)));
    scene.decide(ControllerEvent::SessionBroken { broker, epoch });
    scene.decide(ControllerEvent::DialRefused { broker, epoch });
}

fn stop(scene: &mut Scene) {
    let state = HeartbeatState {
        metadata_offset: scene.cluster.image.offset(),
        want_fence: false,
        want_shutdown: true,
        offline_log_dirs: Vec::new(),
        cordoned_log_dirs: Vec::new(),
        image_hash: None,
        health: Some(BrokerHealthReport {
            manifest_counts: counts(7),
            ..BrokerHealthReport::default()
        }),
    };
    scene.decide(ControllerEvent::Heartbeat {
        broker: NodeId(1),
        epoch: scene.cluster.epoch(NodeId(1)),
        state,
        reply: reply().0,
    });
}

fn register(scene: &mut Scene) {
    let (registration, (reply, _response)) = (Box::new(registration(1)), reply());
    scene.decide(ControllerEvent::Register {
        registration,
        reply,
    });
}

#[test]
fn counts_are_stored_at_first_then_once_a_minute_and_when_a_session_ends() {
    let minute = |scene: &mut Scene| report(scene, 60, 7);
    let causes: [fn(&mut Scene); _] = [minute, expire, refuse_connection, stop, register];
    for (row, cause) in causes.into_iter().enumerate() {
        for (level, first, last) in [(15, Some(5), Some(7)), (14, None, None)] {
            let mut scene = Scene::new(100);
            let name = RAUDAL_VERSION.to_owned();
            (scene.cluster).commit(&[metadata::v1::FeatureLevel { name, level }.into()]);
            report(&mut scene, 1, 5);
            report(&mut scene, 1, 7);
            assert_eq!(stored(&scene), first, "row {row}");
            cause(&mut scene);
            assert_eq!(stored(&scene), last, "row {row}");
        }
    }
}
