//! Where other brokers are called.

use metadata::BrokerRegistration;
use rpc::transport::address;

/// Where a broker listens for others, in the form that a [`Dialler`](rpc::transport::Dialler) takes.
pub(crate) fn address_of(broker: &BrokerRegistration, listener_name: &str) -> Option<String> {
    let listener = broker.listener(listener_name)?;
    let host_and_port = if listener.host.contains(':') {
        format!("[{}]:{}", listener.host, listener.port)
    } else {
        format!("{}:{}", listener.host, listener.port)
    };
    Some(address(&host_and_port, listener.security_protocol))
}
