//! Describes groups whose type is not known in advance.

use std::collections::BTreeMap;

use client::admin::{GroupDescription, MemberTasks};
use client::{Admin, Error, Result};
use types::ErrorCode;

/// A result for each group.
pub(super) type ByGroup<T> = BTreeMap<String, Result<T>>;

/// The description of a group of any type.
#[derive(Debug, Clone)]
pub struct AnyGroupDescription {
    /// The group and its members.
    pub group: GroupDescription,
    /// The tasks of each member of a streams group, by member ID. Empty for other groups.
    pub tasks: BTreeMap<String, MemberTasks>,
}

impl From<GroupDescription> for AnyGroupDescription {
    fn from(group: GroupDescription) -> Self {
        let tasks = BTreeMap::new();
        Self { group, tasks }
    }
}

/// Describes groups of all types. Each type has an API of its own, which reports the others as not found.
///
/// # Errors
/// No coordinator answered within `default.api.timeout.ms`.
pub async fn describe(admin: &Admin, names: &[&str]) -> Result<ByGroup<AnyGroupDescription>> {
    let found = admin.describe_groups(names).await?.into_iter();
    let found = found.map(|(name, result)| (name, result.map(AnyGroupDescription::from)));
    let mut described: ByGroup<_> = found.collect();

    let missing = not_found(names, &described);
    if !missing.is_empty() {
        let found = admin.describe_share_groups(&missing).await?;
        add(&mut described, found, AnyGroupDescription::from);
    }
    let missing = not_found(names, &described);
    if !missing.is_empty() {
        let found = admin.describe_streams_groups(&missing).await?;
        add(&mut described, found, |streams| AnyGroupDescription {
            group: streams.group,
            tasks: streams.tasks,
        });
    }
    Ok(described)
}

/// Describes one group of any type.
///
/// # Errors
/// The group does not exist or may not be described, or its coordinator did not answer.
pub async fn describe_one(admin: &Admin, name: &str) -> Result<GroupDescription> {
    let mut described = Box::pin(describe(admin, &[name])).await?;
    Ok(take(&mut described, name)?.group)
}

/// Removes the result for a group from a response.
pub(super) fn take<T>(results: &mut ByGroup<T>, name: &str) -> Result<T> {
    results.remove(name).unwrap_or_else(|| {
        let code = ErrorCode::GroupIdNotFound.to_wire();
        Err(Error::refused(code, None, format!("group {name}")))
    })
}

/// Whether an error of an API for one type of group means that the group is not of this type. A broker without the API
/// has no such groups.
pub(super) fn is_of_other_type(error: &Error) -> bool {
    let code = error.code();
    matches!(error, Error::Unsupported { .. })
        || matches!(
            code,
            Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion)
        )
}

fn not_found<'a, T>(names: &[&'a str], described: &ByGroup<T>) -> Vec<&'a str> {
    let is_missing = |name: &&str| {
        let error = described.get(*name).and_then(|found| found.as_ref().err());
        error.and_then(Error::code) == Some(ErrorCode::GroupIdNotFound)
    };
    names.iter().copied().filter(is_missing).collect()
}

/// Adds the groups of one type. A group of no type keeps its first error.
fn add<T>(
    described: &mut ByGroup<AnyGroupDescription>,
    found: ByGroup<T>,
    convert: impl Fn(T) -> AnyGroupDescription,
) {
    for (name, result) in found {
        if !result.as_ref().is_err_and(is_of_other_type) {
            described.insert(name, result.map(&convert));
        }
    }
}
