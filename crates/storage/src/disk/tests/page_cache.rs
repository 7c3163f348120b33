//! Which parts of a real file count as cached.

use super::*;

/// Whether `cachestat` is known to work: on Linux 6.5 or later, without a seccomp filter, on ext4 or XFS.
fn must_have_cachestat(dir: &Path) -> bool {
    let read = |path: &str| std::fs::read_to_string(path).unwrap();
    let release = read("/proc/sys/kernel/osrelease");
    let mut numbers = release.split('.').map(|number| number.parse::<u32>().ok());
    let version = numbers.next().flatten().zip(numbers.next().flatten());
    version >= Some((6, 5))
        && !read("/proc/self/status").contains("Seccomp:\t2")
        && [0xef53, 0x5846_5342].contains(&rustix::fs::statfs(dir).unwrap().f_type)
}

#[test]
fn a_range_is_cached_only_if_every_page_that_it_touches_is() {
    let dir = tempfile::tempdir().unwrap();
    let file = RealDisk.create(&dir.path().join("a")).unwrap();
    let bytes = vec![1; rustix::param::page_size()];
    let page = bytes.len() as u64;
    // Page 2 is a hole, which is not cached until it is read.
    for index in [0, 1, 3] {
        write_all_at(&*file, &mut [IoSlice::new(&bytes)], index * page).unwrap();
    }
    let has_cachestat = must_have_cachestat(dir.path()) || file.is_cached(&(0..1));
    for (range, is_cached) in [
        (0..1, true),
        (0..page, true),
        (page - 1..page + 1, true),
        (1..2 * page, true),
        (3 * page..4 * page, true),
        (0..0, false),
        (page..page, false),
        (1..2 * page + 1, false),
        (3 * page - 1..4 * page, false),
        (0..4 * page, false),
        (3 * page..4 * page + 1, false),
    ] {
        assert_eq!(
            file.is_cached(&range),
            is_cached && has_cachestat,
            "{range:?}"
        );
    }
}
