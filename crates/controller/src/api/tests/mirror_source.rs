use config::MIRROR_SOURCE_CONFIG;
use metadata::ConfigResourceType;
use types::{OFFSETS_TOPIC, SCHEMAS_TOPIC};

use super::OK;
use super::configs::{DELETE, Edit, SET, TOPIC, cluster, legacy, tell_one};
use super::tiered_configs::{alter, assert_refused, create};
use crate::decide::testing::Cluster;

const SOURCE: Edit<'_> = (MIRROR_SOURCE_CONFIG, SET, Some("cluster/topic"));

fn source_of(cluster: &Cluster) -> Option<&str> {
    let image = &cluster.image;
    image.config(ConfigResourceType::Topic, "t", MIRROR_SOURCE_CONFIG)
}

#[test]
fn only_a_request_that_names_the_key_changes_it() {
    let mut cluster = cluster();
    assert_eq!(alter(&mut cluster, &[SOURCE]), OK);
    for (key, expected) in [
        ("segment.ms", "cluster/topic"),
        (MIRROR_SOURCE_CONFIG, "9000"),
    ] {
        let replacement = legacy(&[(TOPIC, "t", &[(key, Some("9000"))])]);
        assert_eq!(cluster.tell(2, &replacement).responses[0].error_code, 0);
        assert_eq!(source_of(&cluster), Some(expected));
    }
    assert_eq!(alter(&mut cluster, &[(SOURCE.0, DELETE, None)]), OK);
    assert_eq!(source_of(&cluster), None);
}

#[test]
fn the_key_needs_a_topic_that_is_not_internal() {
    let mut cluster = cluster();
    assert_eq!(create(&mut cluster, "copy", &[SOURCE]), OK);
    assert_eq!(create(&mut cluster, SCHEMAS_TOPIC, &[SOURCE]), OK);
    assert_eq!(create(&mut cluster, OFFSETS_TOPIC, &[]), OK);
    let altered = tell_one(&mut cluster, TOPIC, OFFSETS_TOPIC, SOURCE);
    assert_refused(altered, "internal");
}
