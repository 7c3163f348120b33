//! Malicious bytes for every message in every version. Nothing may panic, or allocate more than sixteen times the input
//! and 64 KiB.

#[expect(unreachable_pub, reason = "public in the crate of the fuzz targets")]
#[path = "../../../../fuzz/src/frame.rs"]
mod frame;
#[expect(unreachable_pub, reason = "public in the crate of the fuzz targets")]
#[path = "../../../../fuzz/src/request.rs"]
mod request;
#[expect(unreachable_pub, reason = "public in the crate of the fuzz targets")]
#[path = "../../../../fuzz/src/response.rs"]
mod response;

use bytes::Bytes;
use protocol::wire::Reader;
use protocol::{ApiKey, Message};

use crate::support::{
    Check, Random, Style, check_each, check_requests, counting, encode, hostile, message,
};

/// How much `decode` may allocate in total, even if it frees some of it.
fn allowed(input: &[u8]) -> usize {
    16 * input.len() + 64 * 1024
}

/// Decodes the input and counts allocations. Whether decoding succeeds does not matter.
fn assert_bounded<M: Message>(name: &str, version: i16, input: &[u8]) -> bool {
    let mut r = Reader::new(Bytes::copy_from_slice(input));
    let (result, allocated) = counting::count(|| M::decode(&mut r, version));
    let (allocated, allowed) = (allocated.bytes, allowed(input));
    assert!(
        allocated <= allowed,
        "{name} v{version}: {allocated} > {allowed} for {input:02x?}"
    );
    result.is_ok()
}

fn valid(name: &str, version: i16, seed: u64) -> Vec<u8> {
    let random = Random::new(seed);
    let mut style = if seed.is_multiple_of(2) {
        Style::Random(random)
    } else {
        Style::RandomWithUnknownTags(random)
    };
    encode(message(name), version, &mut style)
}

#[test]
fn damaged_messages_are_read_within_bounds() {
    struct Damaged {
        read: usize,
        refused: usize,
    }
    impl Check for Damaged {
        fn check<M: Message>(&mut self, name: &'static str, _key: ApiKey, version: i16) {
            let mut random = Random::new(1);
            for seed in 0..120 {
                let mut input = valid(name, version, seed % 6);
                hostile::mutate(&mut input, &mut random);
                if assert_bounded::<M>(name, version, &input) {
                    self.read += 1;
                } else {
                    self.refused += 1;
                }
            }
        }
    }
    let mut check = Damaged {
        read: 0,
        refused: 0,
    };
    check_each(&mut check);
    // Checks that the damage is neither harmless, nor so great that only the first field is ever decoded.
    assert!(
        check.read > 1000 && check.refused > check.read,
        "{} {}",
        check.read,
        check.refused
    );
}

#[test]
fn wrong_lengths_are_read_within_bounds() {
    struct WrongLengths;
    impl Check for WrongLengths {
        fn check<M: Message>(&mut self, name: &'static str, _key: ApiKey, version: i16) {
            for input in hostile::from_scratch() {
                assert_bounded::<M>(name, version, &input);
            }
        }
    }
    check_each(&mut WrongLengths);
}

/// A truncated request is refused, except if only tagged fields are missing.
#[test]
fn cut_messages_are_refused() {
    struct Cut;
    impl Check for Cut {
        fn check<M: Message>(&mut self, name: &'static str, _key: ApiKey, version: i16) {
            let whole = valid(name, version, 2);
            for end in 0..whole.len().min(400) {
                let is_read = assert_bounded::<M>(name, version, &whole[..end]);
                assert!(
                    !is_read,
                    "{name} v{version} cut at {end} of {}",
                    whole.len()
                );
            }
        }
    }
    check_requests(&mut Cut);
}

/// Counts just below and just above the memory limit, whatever the size of the elements is.
#[test]
fn the_largest_accepted_counts_stay_within_the_memory_limit() {
    const ZEROS: usize = 5_000;
    const ELEMENT_BYTES: [usize; 10] = [24, 32, 40, 48, 56, 72, 80, 96, 136, 200];
    struct Counts;
    impl Check for Counts {
        fn check<M: Message>(&mut self, name: &'static str, key: ApiKey, version: i16) {
            let versions = key.versions();
            if ![versions.start(), versions.end()].contains(&&version) {
                return;
            }
            let is_flexible = message(name).flexible.contains(version);
            let mut one_each = Style::Many { count: 1, depth: 0 };
            let start = encode(message(name), version, &mut one_each);
            for (per_byte, element) in [16, 17]
                .into_iter()
                .flat_map(|n| ELEMENT_BYTES.map(|e| (n, e)))
            {
                let count = (per_byte * ZEROS + 64 * 1024) / element;
                let wrong = hostile::count(count, is_flexible);
                // Replaces each position of a valid message by a count.
                for at in 0..start.len().min(16) {
                    let input = [&start[..at], &wrong, &[0; ZEROS]].concat();
                    assert_bounded::<M>(name, version, &input);
                }
            }
        }
    }
    check_each(&mut Counts);
}

/// Runs the bodies of the fuzz targets on typical inputs of a fuzzer.
#[test]
fn fuzz_bodies_hold() {
    struct Bodies(u8);
    impl Check for Bodies {
        fn check<M: Message>(&mut self, name: &'static str, key: ApiKey, version: i16) {
            let is_request = name.ends_with("Request");
            if version == *key.versions().start() {
                self.0 += 1;
            }
            let mut random = Random::new(u64::from(self.0));
            for seed in 0..60 {
                let mut input = valid(name, version, seed % 6);
                hostile::mutate(&mut input, &mut random);
                let nth_version = u8::try_from(version - key.versions().start()).expect("few");
                let chosen = [&[self.0 - 1, nth_version], input.as_slice()].concat();
                if !is_request {
                    response::run(&chosen);
                    continue;
                }
                request::run(&chosen);
                let [key, version] = [key.to_wire(), version].map(i16::to_be_bytes);
                frame::run(&[&key[..], &version, &[0, 0, 0, 1, 0xff, 0xff, 0], &input].concat());
                frame::run(&[&key[..], &version, &input].concat());
            }
        }
    }
    check_requests(&mut Bodies(0));
    crate::support::check_responses(&mut Bodies(0));
}
