//! `Unfenced`: once a successor has the transactional id, nothing that its predecessor begins takes effect.
//!
//! What was under way at that moment may go either way, and so may two inits that overlap.

use super::super::finding::{AnomalyFinding, AnomalyKind};
use super::views::CommittedReads;
use super::writes::{RecordedTxnOutcome, TransactionHistory, TransactionalIdSession};

pub(super) fn check(
    writes: &TransactionHistory<'_>,
    views: &CommittedReads<'_>,
    findings: &mut Vec<AnomalyFinding>,
) {
    let sessions = &writes.sessions;
    let fenced: Vec<_> = sessions.iter().map(|it| fenced_ns(it, sessions)).collect();
    for transaction in &writes.transactions {
        let Some(at) = transaction.session else {
            continue;
        };
        let (id, Some(fenced_ns)) = (sessions[at].id, fenced[at]) else {
            continue;
        };
        let records = &transaction.records;
        let mut find = |did: String| {
            let detail = format!("{transaction} {did} after a successor had the id");
            findings.push(AnomalyFinding::new(
                AnomalyKind::Unfenced,
                id,
                &detail,
                &detail,
            ));
        };
        for record in records {
            if record.is_acked && record.invoked_ns > fenced_ns {
                find(format!("wrote {:x} to {}", record.value, record.tp));
            }
        }
        // A producer commits an empty transaction without a request.
        let took_effect = (transaction.outcome == RecordedTxnOutcome::Committed
            && !records.is_empty())
            || records.iter().any(|record| views.was_read(record.value));
        if took_effect && transaction.commit_ns.is_some_and(|ns| ns > fenced_ns) {
            find("was committed".to_owned());
        }
    }
}

/// When a session was fenced at the latest.
fn fenced_ns(
    session: &TransactionalIdSession<'_>,
    all: &[TransactionalIdSession<'_>],
) -> Option<u64> {
    let same_id = all.iter().filter(|other| other.id == session.id);
    let successors = same_id.filter(|other| other.invoked_ns > session.granted_ns);
    successors.map(|successor| successor.granted_ns).min()
}
