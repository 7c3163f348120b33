//! The registry of this process's sources of metrics.

use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::names::requests::CERTIFICATE_EXPIRY;
use crate::page::{MetricsPage, SampleSubject};

/// A future that must complete before a [`MetricsSource`] can write current values.
pub type ScrapePreparation = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A component that exports metrics.
pub trait MetricsSource: Send + Sync {
    /// Fetches the values that other components hold. Without this call, [`MetricsSource::write`]
    /// omits them.
    fn prepare(&self) -> Option<ScrapePreparation> {
        None
    }

    /// Writes all samples. No other source writes families of the same names.
    fn write(&self, page: &mut MetricsPage<'_>);
}

/// All sources of metrics in the process.
#[derive(Default)]
pub struct MetricsRegistry {
    sources: Mutex<Vec<Weak<dyn MetricsSource>>>,
    /// Certificate expiry by listener. It is kept here because the broker, the controller and the
    /// HTTP server each have listeners, and a family must be written contiguously.
    certificates: Mutex<Vec<(String, Arc<Expiry>)>>,
}

/// When a certificate expires, in milliseconds since 1970.
type Expiry = dyn Fn() -> Option<i64> + Send + Sync;

impl MetricsRegistry {
    /// Has a part asked from now on, as long as it exists.
    pub fn add(&self, source: Weak<dyn MetricsSource>) {
        self.sources.lock().push(source);
    }

    /// Tells when a listener's certificate expires. `expiry_ms` is called at each scrape, and may block.
    pub fn add_certificate(
        &self,
        listener: &str,
        expiry_ms: impl Fn() -> Option<i64> + Send + Sync + 'static,
    ) {
        let certificate = (listener.to_owned(), Arc::new(expiry_ms) as Arc<Expiry>);
        self.certificates.lock().push(certificate);
    }

    /// What should be awaited before [`MetricsRegistry::write`], side by side and not for long.
    #[must_use]
    pub fn prepare(&self) -> Vec<ScrapePreparation> {
        let sources = self.living();
        sources.iter().filter_map(|it| it.prepare()).collect()
    }

    /// Writes everything in Prometheus' text format, version 0.0.4. Leaves out topics and groups that `may_see` refuses.
    pub fn write(&self, out: &mut String, may_see: &dyn Fn(SampleSubject<'_>) -> bool) {
        let mut page = MetricsPage::new(out, may_see);
        for source in self.living() {
            source.write(&mut page);
        }
        let certificates = self.certificates.lock().clone();
        let mut samples = page.family(&CERTIFICATE_EXPIRY);
        for (listener, expiry_ms) in certificates {
            if let Some(expiry_ms) = expiry_ms() {
                samples.add(&[listener.as_str().into()], expiry_ms / 1000);
            }
        }
    }

    /// Without the lock, so that a slow source delays only who asks for it.
    fn living(&self) -> Vec<Arc<dyn MetricsSource>> {
        let mut sources = self.sources.lock();
        sources.retain(|source| source.strong_count() > 0);
        sources.iter().filter_map(Weak::upgrade).collect()
    }
}

impl fmt::Debug for MetricsRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sources = self.sources.lock().len();
        f.debug_struct("MetricsRegistry")
            .field("sources", &sources)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MetricFamily, MetricType};

    const LAG: MetricFamily = MetricFamily {
        name: "lag",
        kind: MetricType::Gauge,
        labels: &["group", "partition"],
        help: "How far it is behind.",
    };

    struct Groups(&'static [&'static str]);

    impl MetricsSource for Groups {
        fn write(&self, page: &mut MetricsPage<'_>) {
            let seen = self.0.iter().copied();
            let seen: Vec<_> = seen
                .filter(|it| page.may_see(SampleSubject::Group(it)))
                .collect();
            let mut samples = page.family(&LAG);
            for group in seen {
                samples.add(&[group.into(), 3.into()], 7);
            }
        }
    }

    fn written(registry: &MetricsRegistry, may_see: impl Fn(SampleSubject<'_>) -> bool) -> String {
        let mut out = String::new();
        registry.write(&mut out, &may_see);
        out
    }

    #[test]
    fn names_of_users_stay_within_their_quotes() {
        let registry = MetricsRegistry::default();
        let source: Arc<dyn MetricsSource> = Arc::new(Groups(&["a\"} 1\nb\\", "ñ€"]));
        registry.add(Arc::downgrade(&source));
        let expected = "# HELP lag How far it is behind.\n# TYPE lag gauge\n\
            lag{group=\"a\\\"} 1\\nb\\\\\",partition=\"3\"} 7\n\
            lag{group=\"ñ€\",partition=\"3\"} 7\n";
        assert_eq!(written(&registry, |_| true), expected);
    }

    #[test]
    fn who_may_not_see_anything_gets_no_names() {
        let registry = MetricsRegistry::default();
        let source: Arc<dyn MetricsSource> = Arc::new(Groups(&["a", "b"]));
        registry.add(Arc::downgrade(&source));
        let some = written(&registry, |subject| subject == SampleSubject::Group("b"));
        assert!(some.contains("\"b\"") && !some.contains("\"a\""), "{some}");
        assert_eq!(written(&registry, |_| false), "");
    }

    #[test]
    fn what_is_gone_is_not_told() {
        let registry = MetricsRegistry::default();
        let source: Arc<dyn MetricsSource> = Arc::new(Groups(&["a"]));
        registry.add(Arc::downgrade(&source));
        drop(source);
        assert_eq!(written(&registry, |_| true), "");
    }
}
