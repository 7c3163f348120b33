//! Finds the memory limit of this process's cgroup, in cgroup v1 or v2.

use std::path::Path;

use crate::host_environment;

/// cgroup v1 reports "no limit" as `i64::MAX`, rounded down to the page size.
const UNLIMITED_BYTES_MIN: u64 = 1 << 62;

/// The lowest memory limit of the cgroup and its ancestors. `None` if there is none, or if it cannot be read.
pub(crate) fn memory_limit_bytes() -> Option<usize> {
    let read = |path: &Path| {
        let bytes = host_environment::read(path).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    };
    usize::try_from(lowest_limit(&read)?).ok()
}

/// `read` returns the text of a file, which is empty if the file is missing.
fn lowest_limit(read: &impl Fn(&Path) -> String) -> Option<u64> {
    let memberships = read(Path::new("/proc/self/cgroup"));
    read(Path::new("/proc/self/mountinfo"))
        .lines()
        .filter_map(|mount| limit_in_mount(mount, &memberships, read))
        .filter(|bytes| *bytes < UNLIMITED_BYTES_MIN)
        .min()
}

/// The limit in the file system that a line of `mountinfo` describes.
fn limit_in_mount(mount: &str, memberships: &str, read: &impl Fn(&Path) -> String) -> Option<u64> {
    let (paths, file_system) = mount.split_once(" - ")?;
    // The names of systemd units may contain backslashes, which `mountinfo` escapes.
    let mut paths = paths
        .split(' ')
        .map(|path| path.replace("\\040", " ").replace("\\134", "\\"));
    let (root, mount_point) = (paths.nth(3)?, paths.next()?);
    // A container may have only its own subtree mounted.
    let cgroup_of = |controller: &str| {
        memberships.lines().find_map(|line| {
            let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
            controllers.split(',').find(|name| *name == controller)?;
            Path::new(path).strip_prefix(&root).ok()
        })
    };
    let file = |cgroup: &Path, name: &str| read(&Path::new(&mount_point).join(cgroup).join(name));
    match file_system.split(' ').next()? {
        // Above `memory.high` (systemd's `MemoryHigh`), the kernel throttles the process.
        "cgroup2" => cgroup_of("")?
            .ancestors()
            .flat_map(|cgroup| [file(cgroup, "memory.max"), file(cgroup, "memory.high")])
            .filter_map(|text| text.trim().parse().ok())
            .min(),
        // The hierarchical limit includes ancestors that are not mounted. Sandboxes may provide only the other file.
        "cgroup" => {
            let cgroup = cgroup_of("memory")?;
            file(cgroup, "memory.stat")
                .lines()
                .find_map(|line| {
                    line.strip_prefix("hierarchical_memory_limit ")?
                        .parse()
                        .ok()
                })
                .or_else(|| file(cgroup, "memory.limit_in_bytes").trim().parse().ok())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const V2_MOUNT: &str = "35 24 0:30 / /cg rw,nosuid shared:9 - cgroup2 cgroup2 rw\n";

    fn limit(memberships: &str, mounts: &str, files: &[(&str, &str)]) -> Option<u64> {
        let process = [
            ("/proc/self/cgroup", memberships),
            ("/proc/self/mountinfo", mounts),
        ];
        lowest_limit(&|path| {
            let mut files = process.iter().chain(files);
            let found = files.find(|(name, _)| Path::new(name) == path);
            found.map_or("", |(_, text)| text).to_owned()
        })
    }

    #[test]
    fn the_cgroup_v2_limit_is_the_lowest_among_the_ancestors() {
        let files = [
            ("/cg/other.slice/memory.max", "1\n"),
            ("/cg/system.slice/raudal.service/memory.max", "max\n"),
            ("/cg/system.slice/raudal.service/memory.high", "900\n"),
            ("/cg/system.slice/memory.max", "500\n"),
        ];
        let with = |count: usize| {
            limit(
                "0::/system.slice/raudal.service\n",
                V2_MOUNT,
                &files[..count],
            )
        };
        assert_eq!([0, 2, 3, 4].map(with), [None, None, Some(900), Some(500)]);
        let container = [("/cg/memory.max", "700\n")];
        assert_eq!(limit("0::/\n", V2_MOUNT, &container), Some(700));
    }

    #[test]
    fn the_cgroup_v1_limit_is_found_in_a_mounted_subtree() {
        let memberships = "5:cpu,cpuacct:/\n4:memory:/pods/a\\x2db:c\n0::/\n";
        let mounts =
            format!("{V2_MOUNT}40 36 0:36 /pods/a\\134x2db:c /mem ro - cgroup cgroup rw,memory\n");
        for (file, expected) in [
            (
                ("/mem/memory.stat", "rss 1\nhierarchical_memory_limit 500\n"),
                Some(500),
            ),
            (
                (
                    "/mem/memory.stat",
                    "hierarchical_memory_limit 9223372036854771712\n",
                ),
                None,
            ),
            (("/mem/memory.limit_in_bytes", "700\n"), Some(700)),
        ] {
            assert_eq!(limit(memberships, &mounts, &[file]), expected, "{file:?}");
        }
    }
}
