//! The log says all that the table knows.

use proptest::prelude::*;

use super::*;

#[derive(Clone, Debug)]
enum Step {
    Init(bool),
    Add(i32),
    End(bool, bool),
    TimeOut,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        any::<bool>().prop_map(Step::Init),
        (0..2).prop_map(Step::Add),
        any::<(bool, bool)>().prop_map(|(commits, is_second)| Step::End(commits, is_second)),
        Just(Step::TimeOut),
    ];
    prop::collection::vec(step, 0..20)
}

proptest! {
    #[test]
    fn the_next_coordinator_knows_what_this_one_knew(steps in steps()) {
        let mut scene = Scene::open(2);
        let known = |scene: &Scene| scene.table().get(ID).cloned().expect("known");
        for step in steps {
            let producer = known(&scene).producer;
            match step {
                Step::Init(goes_on) => scene.ask(init(goes_on.then_some(producer))),
                Step::Add(index) => scene.ask(add(producer, &[index])),
                Step::End(commits, is_second) => scene.ask(TransactionRequest::End {
                    producer,
                    outcome: if commits { Commit } else { Abort },
                    protocol: if is_second { TransactionVersion::V2 } else { TransactionVersion::V1 },
                }),
                Step::TimeOut => scene.pass(TIMEOUT_MS),
            }
            scene.settle();
            scene.pass(100);
            scene.settle();
            let before = known(&scene);
            scene.fail_over();
            prop_assert_eq!(known(&scene), before);
        }
    }
}

#[test]
fn level_0_writes_the_plain_form() {
    let mut scene = Scene::new(0);
    scene.call(init(None));
    let (key, value) = &scene.owner.partition.log[0];
    assert_eq!(&key[..], b"\0\0\0\x02id");
    let fields: [&[u8]; 8] = [
        &[0, 0],
        &1_i64.to_be_bytes(),
        &[0, 0],
        &TIMEOUT_MS.to_be_bytes(),
        &[0],
        &[0xff; 4],
        &1000_i64.to_be_bytes(),
        &[0xff; 8],
    ];
    assert_eq!(value.as_deref(), Some(&fields.concat()[..]));
}
