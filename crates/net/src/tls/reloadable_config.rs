//! A TLS configuration that is rebuilt when the keystore or the truststore changes.

use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;

use super::settings::{TlsConfigError, TlsSettings};
use super::store::CertificateStore;
use super::subject::validity_ms;

/// The rustls configuration of a client or a server, with the inputs from which it was built.
pub(super) struct ReloadableTlsConfig<T> {
    make: Make<T>,
    /// What was read last, even if it was unusable. The lock is held while files are read, and is
    /// taken before `current`.
    last_read: Mutex<Result<StoreContents, TlsConfigError>>,
    /// The configuration in use. The lock is held only to clone or replace it.
    current: Mutex<(Arc<TlsSettings>, T)>,
}

type Make<T> = fn(&TlsSettings, &StoreContents) -> Result<T, TlsConfigError>;

/// The contents of the stores that the settings name.
#[derive(PartialEq, Eq)]
pub(super) struct StoreContents {
    pub(super) keystore: Option<Vec<u8>>,
    pub(super) truststore: Option<Vec<u8>>,
}

impl StoreContents {
    fn read(settings: &TlsSettings) -> Result<Self, TlsConfigError> {
        let read = |store: &Option<CertificateStore>| {
            store.as_ref().map(CertificateStore::contents).transpose()
        };
        Ok(Self {
            keystore: read(&settings.keystore)?,
            truststore: read(&settings.truststore)?,
        })
    }
}

impl<T: Clone> ReloadableTlsConfig<T> {
    /// Reads the files. Blocks.
    pub(super) fn new(settings: TlsSettings, make: Make<T>) -> Result<Self, TlsConfigError> {
        let contents = StoreContents::read(&settings)?;
        let made = make(&settings, &contents)?;
        Ok(Self {
            make,
            last_read: Mutex::new(Ok(contents)),
            current: Mutex::new((Arc::new(settings), made)),
        })
    }

    /// Replaces the settings, unless their files cannot be used. Blocks.
    pub(super) fn reconfigure(&self, settings: TlsSettings) -> Result<(), TlsConfigError> {
        let mut last_read = self.last_read.lock();
        let next = Self::new(settings, self.make)?;
        *last_read = next.last_read.into_inner();
        *self.current.lock() = next.current.into_inner();
        Ok(())
    }

    /// Reads the files again, and returns whether they have changed. If they cannot be used, the former configuration
    /// stays, and each change is reported once. Blocks.
    pub(super) fn refresh(&self) -> Result<bool, TlsConfigError> {
        let mut last_read = self.last_read.lock();
        let settings = self.settings();
        let contents = StoreContents::read(&settings);
        if contents == *last_read {
            return Ok(false);
        }
        *last_read = contents;
        let contents = last_read.as_ref().map_err(Clone::clone)?;
        let made = (self.make)(&settings, contents)?;
        self.current.lock().1 = made;
        Ok(true)
    }

    /// From when to when this end's certificate is valid, in milliseconds since 1970. `None` without one.
    pub(super) fn validity_ms(&self) -> Option<(i64, i64)> {
        let last_read = self.last_read.lock();
        let contents = last_read.as_ref().ok()?.keystore.as_ref()?;
        let identity = self.settings().keystore.as_ref()?.identity(contents).ok()?;
        validity_ms(identity.chain.first()?)
    }

    pub(super) fn now(&self) -> T {
        self.current.lock().1.clone()
    }

    pub(super) fn settings(&self) -> Arc<TlsSettings> {
        Arc::clone(&self.current.lock().0)
    }
}

impl<T> fmt::Debug for ReloadableTlsConfig<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReloadableTlsConfig")
            .field("settings", &self.current.lock().0)
            .finish_non_exhaustive()
    }
}
