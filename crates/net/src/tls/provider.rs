//! The library that does the cryptography for both ends, and the choice of its cipher suites.

use rustls::SupportedCipherSuite;
use rustls::crypto::{CryptoProvider, aws_lc_rs};

/// The provider with the cipher suites in this list, in its order; with all of its own if there is no list.
pub(super) fn provider(names: Option<&str>) -> Result<CryptoProvider, String> {
    let mut provider = aws_lc_rs::default_provider();
    let Some(names) = names else {
        return Ok(provider);
    };
    let all = std::mem::take(&mut provider.cipher_suites);
    let named = |name: &str| all.iter().find(|suite| iana_name(**suite) == name.trim());
    // Files for Java also list suites that rustls lacks. Leaving those out only narrows the choice.
    provider.cipher_suites = names.split(',').filter_map(named).copied().collect();
    if provider.cipher_suites.is_empty() {
        let supported: Vec<String> = all.into_iter().map(iana_name).collect();
        let reason = format!("none of them is supported: use {}", supported.join(", "));
        return Err(reason);
    }
    Ok(provider)
}

fn iana_name(suite: SupportedCipherSuite) -> String {
    let name = suite.suite().as_str().unwrap_or_default();
    name.replace("TLS13_", "TLS_")
}
