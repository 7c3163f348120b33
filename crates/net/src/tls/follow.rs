//! Reads the files with certificates again while a node runs.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tracing::{info, warn};
use types::{Clock as _, SystemClock};

use super::acceptor::ReloadingTlsAcceptor;
use super::settings::TlsConfigError;

/// How often the files are looked at. They have a few kilobytes, and a new certificate is not urgent.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// From this time before its end on, a certificate is complained about, once a day.
const WARNED_BEFORE: Duration = Duration::from_hours(24 * 30);
const DAY: Duration = Duration::from_hours(24);

impl ReloadingTlsAcceptor {
    /// Reads the files of this listener again when they change, and warns before its certificate ends.
    ///
    /// # Cancel safety
    /// Dropping the future ends it.
    pub async fn follow(self: Arc<Self>, listener: &str) -> Infallible {
        let shown = Arc::clone(&self);
        let warning = warn_before_the_end(listener, move || shown.validity_ms());
        tokio::join!(warning, follow(listener, move || self.refresh())).0
    }
}

/// Warns every day if the certificate of this listener ends soon: open connections go on, so that nothing else would show
/// it until a node or a client connects anew. `validity_ms` tells from when to when it is valid, and may block.
///
/// # Cancel safety
/// Dropping the future ends it.
async fn warn_before_the_end(
    listener: &str,
    validity_ms: impl Fn() -> Option<(i64, i64)> + Clone + Send + 'static,
) -> Infallible {
    loop {
        let validity_ms = spawn_blocking(validity_ms.clone()).await.ok().flatten();
        let now_ms = SystemClock::new().wall_ms();
        if let Some(days) = validity_ms.and_then(|it| days_left(it, now_ms)) {
            warn!(
                listener,
                days,
                "the certificate expires soon: replace its file, and new connections will use the \
                 new certificate"
            );
        }
        sleep(DAY).await;
    }
}

/// How many days a certificate has left, if that is worth a warning: those with short lives are renewed in their last
/// third.
fn days_left((begins_ms, ends_ms): (i64, i64), now_ms: i64) -> Option<u64> {
    let until_end =
        |ms: i64| Duration::from_millis(u64::try_from(ends_ms.saturating_sub(ms)).unwrap_or(0));
    let (life, left) = (until_end(begins_ms), until_end(now_ms));
    let is_soon = left < WARNED_BEFORE.min(life / 3);
    is_soon.then(|| left.as_secs() / DAY.as_secs())
}

/// Calls `refresh` of one end of this listener again and again, and logs what has changed.
///
/// # Cancel safety
/// Dropping the future ends it.
pub async fn follow(
    listener: &str,
    refresh: impl Fn() -> Result<bool, TlsConfigError> + Clone + Send + 'static,
) -> Infallible {
    loop {
        sleep(LOOK_EVERY).await;
        match spawn_blocking(refresh.clone()).await {
            Ok(Ok(false)) => {}
            Ok(Ok(true)) => info!(listener, "reloaded the certificate for new connections"),
            Ok(Err(error)) => {
                warn!(listener, %error, "the new certificate cannot be used; the previous one remains in use");
            }
            Err(error) => warn!(listener, %error, "cannot check the certificate files for changes"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_complained_about_in_its_last_third_and_last_month() {
        let day_ms = i64::try_from(DAY.as_millis()).expect("small");
        let left = |life: i64, age: i64| days_left((0, life * day_ms), age * day_ms);
        assert_eq!((left(730, 699), left(730, 701)), (None, Some(29)));
        assert_eq!((left(3, 1), left(3, 3)), (None, Some(0)));
        assert_eq!(left(3, 5), Some(0));
    }
}
