//! Exit codes: part of the contract with scripts, so they are few and documented.

/// How a command ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExitReason {
    /// Done.
    Ok = 0,
    /// Failed, or failed for some items.
    Failed = 1,
    /// The command line is invalid.
    Usage = 2,
    /// The cluster cannot be reached, or did not answer in time.
    Unreachable = 3,
    /// Authentication or authorization failed.
    Denied = 4,
    /// A destructive command was not confirmed.
    NotConfirmed = 5,
    /// The cluster answered and is unhealthy.
    Unhealthy = 10,
    /// A drill, a verification or an audit found lost or differing records.
    Broken = 11,
    /// A drill found no evidence that its fault hit any node.
    NothingStruck = 12,
    /// `kcli apply --check` found that the cluster differs from the file.
    Drift = 13,
    /// Ctrl-C or SIGTERM.
    Interrupted = 130,
}

impl ExitReason {
    /// The number for the operating system.
    pub(crate) fn code(self) -> u8 {
        self as u8
    }

    /// The page `kcli help exit-codes`.
    pub(crate) const PAGE: &str = "\
EXIT CODES

    0  success (also when the reader of an output pipe closed it)
    1  the operation failed, for all items or for some
    2  invalid command line
    3  the cluster is unreachable, or a request timed out
    4  authentication or authorization failed
    5  a destructive command was not confirmed; nothing was changed
   10  the cluster is reachable but unhealthy, or a drill or an audit could not verify everything,
       or kcli whatif forecasts a problem
   11  a drill or an audit found a violated guarantee (lost acknowledged records, diverging replicas),
       or a mirrored topic is missing a record
   12  a drill found no evidence that the target node went down, so it verified nothing
   13  kcli apply --check found that the cluster differs from the file
  130  interrupted (Ctrl-C or SIGTERM)

With -o json, standard output is one valid JSON value for every exit code. A failure is printed as
{\"error\": {\"exitCode\", \"message\", \"kafkaError\", \"kafkaErrorCode\", \"hints\"}}.
";
}
