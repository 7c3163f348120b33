//! Clients that write and read at a steady rate.

pub mod numbered;
mod pace;
mod pending_sends;

pub use pace::SendPacer;
pub use pending_sends::PendingSends;
