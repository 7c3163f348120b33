//! Two histories of one cluster that compete for a generation.

use std::collections::BTreeSet;

use metadata::OwnerMarker;
use proptest::prelude::*;
use tiering::ownership::OwnershipVerdict::{Foreign, Owned, Sealed, Unmarked, Unpublished};
use tiering::ownership::{GenerationListing, OwnershipVerdict, marker_name, seal_name};

const PREFIX: &str = "c/1/metadata/";

const fn marker(sequence: u64, nonce: u64) -> OwnerMarker {
    OwnerMarker {
        sequence,
        at_ms: -5,
        nonce,
    }
}

fn judge(bucket: &BTreeSet<String>, own: Option<OwnerMarker>) -> OwnershipVerdict {
    GenerationListing::parse(PREFIX, bucket.iter().cloned()).judge(own, own)
}

#[test]
fn a_listing_shows_whose_the_generation_is() {
    let mut bucket = BTreeSet::from([format!("{PREFIX}notes.owner")]);
    assert_eq!(judge(&bucket, Some(marker(1, 0))), Unmarked);
    bucket.insert(marker_name(PREFIX, marker(4, 0)));
    for (own, expected) in [
        (None, Foreign),
        (Some(marker(3, 0)), Foreign),
        (Some(marker(4, 1)), Foreign),
        (Some(marker(4, 0)), Owned),
        (Some(marker(5, 0)), Unpublished),
        (Some(marker(6, 0)), Unmarked),
    ] {
        assert_eq!(judge(&bucket, own), expected, "{own:?}");
    }
    bucket.insert(seal_name(PREFIX, 9));
    assert_eq!(judge(&bucket, Some(marker(4, 0))), Sealed(9));
}

proptest! {
    /// Each step lets one history list, commit or write, so their rotations interleave in every way.
    #[test]
    fn once_a_cluster_and_its_copy_differ_at_most_one_owns_the_generation(
        steps in prop::collection::vec(0_usize..2, 0..40),
    ) {
        let mut bucket = BTreeSet::from([marker_name(PREFIX, marker(1, 9))]);
        let mut histories = [(marker(1, 9), 0); 2];
        for index in steps {
            let (own, phase) = &mut histories[index];
            match phase {
                0 if judge(&bucket, Some(*own)) != Owned => continue,
                0 => {}
                1 => *own = marker(own.sequence + 1, index as u64),
                _ => drop(bucket.insert(marker_name(PREFIX, *own))),
            }
            *phase = (*phase + 1) % 3;
            let verdicts = histories.map(|(own, _)| judge(&bucket, Some(own)));
            if bucket.len() > 1 {
                prop_assert!(verdicts.contains(&Foreign), "{verdicts:?}");
            }
        }
    }
}
