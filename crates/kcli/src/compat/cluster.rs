//! Which cluster a tool talks to, and waiting for it.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use client::{Admin, LocalRoute};
use tokio::time::Instant;

use crate::context::CommandContext;
use crate::exit::ExitReason;
use crate::failure::Result;
use crate::flags::GlobalArgs;
use crate::session::with_context;

/// How long Kafka's tools wait for brokers that are not there yet, unless default.api.timeout.ms says otherwise. Compose
/// files rely on it.
const READY_WITHIN: Duration = Duration::from_secs(60);
const TRY_EVERY: Duration = Duration::from_millis(200);
/// Waiting that takes longer is told.
const NOTICE_DELAY: Duration = Duration::from_secs(3);

/// The connection options that the tools share.
#[derive(Debug, Args)]
pub(super) struct CompatConnectionArgs {
    /// The bootstrap servers, separated by commas
    #[arg(long, value_name = "HOST:PORT", required = true)]
    pub(super) bootstrap_server: String,
    /// A properties file with client configs
    #[arg(long, value_name = "FILE")]
    pub(super) command_config: Option<PathBuf>,
}

impl CompatConnectionArgs {
    /// Does something with an admin client.
    pub(super) fn work(&self, work: impl AsyncFnOnce(&Admin) -> Result) -> Result {
        self.work_within(None, work)
    }

    /// The same with another time limit than Kafka's usual one.
    pub(super) fn work_within(
        &self,
        limit: Option<Duration>,
        work: impl AsyncFnOnce(&Admin) -> Result,
    ) -> Result {
        let global = GlobalArgs {
            bootstrap_server: Some(self.bootstrap_server.clone()),
            command_config: self.command_config.clone(),
            timeout: Some(limit.unwrap_or(READY_WITHIN)),
            ..GlobalArgs::default()
        };
        with_admin(&global, work)
    }
}

/// As [`CompatConnectionArgs`], for the tools that can talk to the controllers while no broker is up.
#[derive(Debug, Args)]
pub(super) struct CompatBootstrapArgs {
    /// The bootstrap servers, separated by commas
    #[arg(
        long,
        value_name = "HOST:PORT",
        required_unless_present = "bootstrap_controller"
    )]
    bootstrap_server: Option<String>,
    /// The bootstrap controllers, separated by commas
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "bootstrap_server")]
    bootstrap_controller: Option<String>,
    /// A properties file with client configs
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
}

impl CompatBootstrapArgs {
    /// Whether `--bootstrap-controller` was given.
    pub(super) fn is_to_controllers(&self) -> bool {
        self.bootstrap_controller.is_some()
    }

    /// Does something with an admin client.
    pub(super) fn work(&self, work: impl AsyncFnOnce(&Admin) -> Result) -> Result {
        let controllers = self.bootstrap_controller.clone();
        let global = GlobalArgs {
            is_to_controllers: controllers.is_some(),
            bootstrap_server: controllers.or_else(|| self.bootstrap_server.clone()),
            command_config: self.command_config.clone(),
            timeout: Some(READY_WITHIN),
            ..GlobalArgs::default()
        };
        with_admin(&global, work)
    }
}

fn with_admin(global: &GlobalArgs, work: impl AsyncFnOnce(&Admin) -> Result) -> Result {
    with_context(global, async |context| {
        let admin = admin(context, context.settings.client.api_timeout).await?;
        work(&admin).await
    })
}

/// Connects as soon as a broker answers.
///
/// # Errors
/// None does in time, or none of the names resolves.
pub(super) async fn admin(context: &CommandContext, within: Duration) -> Result<Admin> {
    let begun = Instant::now();
    let mut is_told = false;
    loop {
        let failure = match context.admin().await {
            Ok(admin) => return with_local_route(admin, context).await,
            Err(failure) => failure,
        };
        let waited = begun.elapsed();
        if failure.exit != ExitReason::Unreachable
            || waited >= within
            || !is_resolved(context).await
        {
            return Err(failure);
        }
        if waited >= NOTICE_DELAY && !std::mem::replace(&mut is_told, true) {
            context.remark(&format!("still trying: {failure}"));
        }
        tokio::time::sleep(TRY_EVERY).await;
    }
}

/// Connects again if the bootstrap broker is on this machine, which cannot reach its advertised address. Students who
/// advertise a VM's public address can then use the tools on that VM too.
async fn with_local_route(admin: Admin, context: &CommandContext) -> Result<Admin> {
    let find = || LocalRoute::to_bootstrap_broker(admin.client());
    let Some(route) = context.local_route.get_or_init(find).await else {
        return Ok(admin);
    };
    context.remark(&format!(
        "warning: the broker at {} advertises {}, which cannot be reached from this machine; using the bootstrap \
         address instead. If other clients fail, check advertised.listeners and the firewall",
        admin.client().bootstrap_address(),
        route.advertised()
    ));
    context.admin().await
}

/// Whether one of the names is known. A mistyped one is not waited for.
async fn is_resolved(context: &CommandContext) -> bool {
    for address in &context.settings.client.bootstrap {
        if tokio::net::lookup_host((&*address.host, address.port))
            .await
            .is_ok()
        {
            return true;
        }
    }
    false
}
