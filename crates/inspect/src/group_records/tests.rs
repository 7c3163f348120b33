//! Records that Kafka 4.3.1 wrote.

use bytes::Bytes;
use proptest::prelude::*;

use super::*;

fn bytes(hex: &str) -> Bytes {
    crate::bytes_text::from_hex(hex)
        .expect("hexadecimal")
        .into()
}

fn decoded(key: &str, value: &str) -> DecodedInternalRecord {
    let value = (!value.is_empty()).then(|| bytes(value));
    let read = decode(&bytes(key), value.as_ref()).expect("it can be read");
    read.expect("its type is known")
}

#[test]
fn a_committed_offset_is_read() {
    let key = "0001000673696d706c6500017400000000";
    let value = "000400000000000000050000000305686f6c61000001a203af7e2c0100106c5cd0037aff4fd39e024e7fe2cbbe21";
    let read = decoded(key, value);
    assert_eq!(
        key_text(&read.key),
        "OffsetCommit group=simple topic=t partition=0"
    );
    assert_eq!(read.value["offset"], 5);
    assert_eq!(read.value["leaderEpoch"], 3);
    assert_eq!(read.value["metadata"], "hola");
    let text = value_text(&read.value);
    assert!(
        text.starts_with("offset=5 leaderEpoch=3 metadata=hola committedAt=2026-"),
        "{text}"
    );
    assert_eq!(value_text(&decoded(key, "").value), "-");
}

#[test]
fn a_classic_group_is_read_with_what_its_members_say() {
    let key = "00020007636c6173736963";
    let value = "00030008636f6e73756d657200000001000572616e67650029696e73742d33313531643631342d656362332d343431642d626161652d613964343662316362616234000001a203af7eeb000000010029696e73742d33313531643631342d656362332d343431642d626161652d6139643436623163626162340004696e73740002636c000a2f3132372e302e302e31000493e00000afc800000017000300000001000174ffffffff00000000ffffffffffff00000019000300000001000174000000020000000000000001ffffffff";
    let read = decoded(key, value);
    assert_eq!(key_text(&read.key), "GroupMetadata group=classic");
    assert_eq!(read.value["protocol"], "range");
    let member = &read.value["members"][0];
    assert_eq!(member["instanceId"], "inst");
    assert_eq!(member["subscription"]["topics"], json!(["t"]));
    assert_eq!(
        member["assignment"],
        json!([{ "topic": "t", "partitions": [0, 1] }])
    );
}

#[test]
fn parts_of_a_consumer_group_are_read() {
    let member = "00066d6f6465726e0016396e64467454715f516b2d627239646d6d5a71574e67";
    let read = decoded(
        &format!("0005{member}"),
        "0000000003636c0b2f3132372e302e302e3102027401000493e00001000100",
    );
    assert_eq!(read.key["type"], "ConsumerGroupMemberMetadata");
    assert_eq!(read.value["topics"], json!(["t"]));
    assert_eq!(read.value["classic"], Value::Null);
    let read = decoded(
        &format!("0008{member}"),
        "0000000000020000000000026c5cd0037aff4fd39e024e7fe2cbbe210300000000000000010100090300000002000000020100",
    );
    assert_eq!(read.value["state"], "Stable");
    assert_eq!(read.value["assigned"][0]["partitions"], json!([0, 1]));
}

#[test]
fn a_transaction_is_read() {
    // Put together by the schema: id `tx`; version 0, producer 7, epoch 2, 60 s, ongoing, partition 3 of `t`, two times.
    let key = bytes("000000027478");
    let value = bytes(concat!(
        "0000000000000000000700020000ea6001",
        "000000010001740000000100000003",
        "000001a203af7e2c000001a203af7e2c"
    ));
    let read = decode_transaction(&key, Some(&value)).expect("it can be read");
    let read = read.expect("its type is known");
    assert_eq!(key_text(&read.key), "Transaction transactionalId=tx");
    let text = value_text(&read.value);
    let start = r#"state=Ongoing producerId=7 producerEpoch=2 partitions=["t-3"] timeoutMs=60000"#;
    assert!(text.starts_with(start), "{text}");
    assert!(decode_transaction(&key, Some(&value.slice(..20))).is_err());
}

#[test]
fn records_of_share_groups_and_streams_groups_are_read() {
    let share = decoded("000b000167", "000000000003000000000000000900");
    assert_eq!(key_text(&share.key), "ShareGroupMetadata group=g");
    assert_eq!(value_text(&share.value), "epoch=3 metadataHash=9");
    let streams = decoded("0017000167", "");
    assert_eq!(key_text(&streams.key), "StreamsGroupTopology group=g");
}

#[test]
fn what_is_unknown_or_damaged_is_told_and_never_guessed() {
    assert_eq!(decode(&bytes("0063"), None), Ok(None));
    assert!(decode(&bytes("00"), None).is_err());
    assert!(decode(&bytes("0001000673"), None).is_err());
    let key = bytes("0001000673696d706c6500017400000000");
    let damaged = bytes("00040000");
    let refused = decode(&key, Some(&damaged)).expect_err("too short");
    assert!(refused.starts_with("value of OffsetCommit: "), "{refused}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    #[test]
    fn any_bytes_are_read_or_refused(
        record_type in 0_i16..25,
        version in -1_i16..6,
        key in proptest::collection::vec(any::<u8>(), 0..40),
        value in proptest::collection::vec(any::<u8>(), 0..80),
    ) {
        let numbered = |number: i16, rest: Vec<u8>| {
            Bytes::from([number.to_be_bytes().to_vec(), rest].concat())
        };
        let (key, value) = (numbered(record_type, key), numbered(version, value));
        if let Ok(Some(read)) = decode(&key, Some(&value)) {
            prop_assert!(key_text(&read.key).len() + value_text(&read.value).len() > 1);
        }
    }
}
