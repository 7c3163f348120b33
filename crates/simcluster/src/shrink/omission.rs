//! Finds the faults that a failure does not need.

/// Returns a maximal set of faults that can be omitted while the run still fails.
///
/// `run_without` returns the faults that happened if the run failed. They can include new ones, because an omission
/// changes how long the run takes.
pub(crate) fn find<T: Clone, E>(
    mut faults: Vec<T>,
    mut run_without: impl FnMut(&[T]) -> Result<Option<Vec<T>>, E>,
) -> Result<Vec<T>, E> {
    let (mut omitted, mut group_size) = (Vec::new(), faults.len());
    'smaller: while group_size > 0 {
        for group in faults.chunks(group_size) {
            let attempt = [&omitted, group].concat();
            if let Some(remaining) = run_without(&attempt)? {
                (omitted, faults) = (attempt, remaining);
                group_size = group_size.min(faults.len());
                continue 'smaller;
            }
        }
        group_size /= 2;
    }
    Ok(omitted)
}
