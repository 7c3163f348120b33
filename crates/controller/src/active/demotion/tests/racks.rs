//! Several faults at once, racks, and a controller that is cut off.

use super::*;

/// All links from the first brokers to the second.
fn links(from: &[i32], to: &[i32]) -> Vec<(i32, i32)> {
    let all = from
        .iter()
        .flat_map(|from| to.iter().map(|to| (*from, *to)));
    all.filter(|(from, to)| from != to).collect()
}

fn demoted(scene: &Scene) -> Vec<i32> {
    scene.cluster.image.demoted().map(|(id, _)| id.0).collect()
}

#[test]
fn the_smallest_explanation_of_the_stalled_links_is_demoted() {
    let all = [1, 2, 3, 4, 5, 6];
    for (stalls, expected) in [
        (links(&[1], &all), &[1][..]),
        (links(&[1, 4], &[2, 3, 5, 6]), &[1, 4]),
        (links(&[1, 4], &[2, 5]), &[2, 5]),
        (links(&[1, 2], &all), &[1, 2]),
        (links(&all, &all), &[]),
    ] {
        let mut scene = Scene::in_racks(6, 100);
        scene.run(1, stalled_for(SECOND, &stalls));
        scene.run(30, stalled(&stalls));
        assert_eq!(demoted(&scene), expected);
        assert_eq!(scene.run(11, healthy), None);
    }
}

#[test]
fn a_second_sick_broker_does_not_reinstate_the_first() {
    let mut scene = Scene::in_racks(6, 100);
    scene.run(5, stalled(&links(&[1], &[2, 3, 5, 6])));
    scene.run(30, stalled(&links(&[1, 4], &[2, 3, 5, 6])));
    assert_eq!(demoted(&scene), [1, 4]);
}

#[test]
fn a_second_full_disk_does_not_reinstate_the_first() {
    let mut scene = Scene::new(100);
    scene.run(1, |broker, report| report.is_disk_full = broker == 1);
    scene.run(20, |broker, report| report.is_disk_full = broker <= 2);
    assert_eq!(demoted(&scene), [1]);
}

#[test]
fn a_broker_with_a_mild_fault_takes_over_from_one_with_a_severe_fault() {
    let mut scene = Scene::new(100);
    scene.cluster.create("pair", &[&[3, 1]]);
    let wrong_clock =
        |broker, report: &mut BrokerHealthReport| report.wall_ms = DAY_MS * i64::from(broker == 3);
    scene.run(1, wrong_clock);
    scene.expect("pair", 1, &[3, 1]);
    scene.run(20, |broker, report| {
        wrong_clock(broker, report);
        cut_off()(broker, report);
    });
    scene.expect("pair", 3, &[3, 1]);
    assert_eq!(scene.cluster.partition("pair", 0).leader_epoch.0, 2);
}

#[test]
fn a_controller_resigns_once_before_it_fences_most_brokers_that_their_peers_reach() {
    for (silent, stalls, resigns) in [
        (vec![2, 3], &[][..], true),
        (vec![2, 3], &[(1, 2), (1, 3)], false),
        (vec![3], &[], false),
    ] {
        let mut scene = Scene::new(100);
        (scene.silent, scene.engine.has_successor) = (silent, true);
        scene.run(3, stalled_for(SECOND, stalls));
        assert_eq!(scene.engine.demotions.wants_resignation, resigns);
        assert_eq!(scene.cluster.image.is_live(NodeId(3)), resigns);
        scene.run(1, healthy);
        assert!(!scene.cluster.image.is_live(NodeId(3)));
        scene.engine.demotions.wants_resignation = false;
        scene.run(30, healthy);
        assert_eq!(
            scene.engine.demotions.wants_resignation, resigns,
            "a second attempt"
        );
    }
}

#[test]
fn a_cut_off_controller_resigns_again_once_it_has_a_successor() {
    let mut scene = Scene::new(100);
    (scene.silent, scene.engine.has_successor) = (vec![2, 3], true);
    scene.run(4, healthy);
    scene.engine.demotions.wants_resignation = false;
    for (has_successor, seconds) in [(false, 60), (true, 2)] {
        scene.engine.has_successor = has_successor;
        scene.run(seconds, healthy);
        assert_eq!(scene.engine.demotions.wants_resignation, has_successor);
    }
}

/// A new process of the broker tries to register, with the broker's disk or with an empty one.
fn register(scene: &mut Scene, id: i32, has_new_disk: bool) {
    let registration = Box::new(rpc::RegistrationParams {
        incarnation_id: types::Uuid::from_bytes([7; 16]),
        log_dirs: registration(if has_new_disk { id + 10 } else { id }).log_dirs,
        ..registration(id)
    });
    let (reply, _response) = reply();
    scene.decide(ControllerEvent::Register {
        registration,
        reply,
    });
}

#[test]
fn a_controller_does_not_resign_while_restarted_brokers_try_to_register() {
    for case @ (fenced, restarted, attempts, has_new_disk, resigns) in [
        (&[][..], &[1, 2, 3][..], 6, false, false),
        (&[], &[1, 2, 3], 6, true, false),
        (&[], &[1, 2], 6, false, false),
        (&[1, 2], &[1, 2], 6, false, false),
        (&[], &[1], 6, false, true),
        (&[], &[1, 2, 3], 2, false, false),
        (&[], &[1, 2, 3], 1, false, true),
    ] {
        let mut scene = Scene::new(100);
        scene.silent = fenced.to_vec();
        scene.run(4, healthy);
        scene.engine.begin_term(&scene.cluster.image, scene.now);
        scene.engine.has_successor = true;
        let old_epoch = scene.cluster.epoch(NodeId(1));
        for half_second in 0..6 {
            for id in restarted.iter().filter(|_| half_second < attempts) {
                register(&mut scene, *id, has_new_disk);
            }
            scene.now += SECOND / 2;
        }
        assert_eq!(scene.cluster.epoch(NodeId(1)), old_epoch, "{case:?}");
        scene.decide(None);
        let has_resigned = scene.engine.demotions.wants_resignation;
        register(&mut scene, 1, has_new_disk);
        let still_waits = scene.cluster.epoch(NodeId(1)) == old_epoch;
        assert_eq!((has_resigned, still_waits), (resigns, resigns), "{case:?}");
    }
}

#[test]
fn a_controller_does_not_resign_after_the_sessions_of_restarted_brokers_have_ended() {
    let mut scene = Scene::new(100);
    (scene.silent, scene.engine.has_successor) = (vec![1, 2], true);
    scene.run(1, healthy);
    scene.now += SECOND;
    register(&mut scene, 1, true);
    register(&mut scene, 2, true);
    for is_live in [[false, false, true], [false; 3]] {
        scene.now += SECOND;
        scene.decide(None);
        assert!(!scene.engine.demotions.wants_resignation);
        let image = &scene.cluster.image;
        assert_eq!([1, 2, 3].map(|id| image.is_live(NodeId(id))), is_live);
    }
}
