//! The context of every command: the settings merged from all sources, the output options,
//! and the connection, made when first needed.
//!
//! ```text
//! flag  >  -X  >  --command-config file  >  profile  >  KCLI_* environment  >  .kcli.toml  >  defaults
//! ```

use std::ffi::OsString;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::{Address, Admin, Client, Config, LocalRoute, ProducerConfig, Security, Settings};
use config::Properties;
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;
use types::{Clock as _, SystemClock, TimestampMs};

use crate::exit::ExitReason;
use crate::failure::{CommandFailure, Result};
use crate::flags::GlobalArgs;
use crate::output::{OutputFormat, OutputOptions, note};
use crate::sources::{self, SettingSources};

const TIMEOUT_DEFAULT: Duration = Duration::from_secs(30);
/// Kafka's default of 100 ms would take most of the time of a failover.
const RETRY_BACKOFF: Duration = Duration::from_millis(25);

/// Advice on a login, if any is known for clusters at these addresses.
type LoginHint = fn(&[Address]) -> Option<String>;

/// What a command is doing, as far as that decides the effect of Ctrl-C.
#[derive(Debug, Default)]
pub(crate) struct CommandActivity {
    is_asking: AtomicBool,
    defers_interrupts: AtomicBool,
}

impl CommandActivity {
    /// Whether a question is waiting for its answer. Then Ctrl-C answers it.
    pub(crate) fn is_asking(&self) -> bool {
        self.is_asking.load(Ordering::Relaxed)
    }

    /// Whether [`CommandContext::defer_interrupts`] has been called.
    pub(crate) fn defers_interrupts(&self) -> bool {
        self.defers_interrupts.load(Ordering::Relaxed)
    }
}

/// The settings, output and connection of a command.
#[derive(Debug)]
pub(crate) struct CommandContext {
    /// Settings of connections, producers and consumers.
    pub(crate) settings: Settings,
    /// The TLS and SASL settings.
    security: Security,
    /// The same settings, completed with a password from the prompt.
    complete_security: OnceCell<Security>,
    /// How to reach a broker on this machine whose advertised address cannot be reached from here.
    pub(crate) local_route: OnceCell<Option<LocalRoute>>,
    /// The properties file that sets `group.id`, if one does. Such files often belong to an application.
    pub(crate) group_origin: Option<String>,
    /// The options that say which cluster it is and how to log in, for another kcli.
    pub(crate) connection_arguments: Vec<OsString>,
    /// The properties file of `--command-config`.
    pub(crate) command_config: Option<PathBuf>,
    /// The same file, or else that of `KCLI_COMMAND_CONFIG` if it is used.
    pub(crate) properties_file: Option<PathBuf>,
    /// The name of the profile, if it supplies the bootstrap servers.
    pub(crate) profile: Option<String>,
    /// The schema registry settings in the profile.
    pub(crate) profile_registry: Properties,
    /// How to print.
    pub(crate) output: OutputOptions,
    /// `--timeout` or a setting for it, if there is one.
    pub(crate) timeout_given: Option<Duration>,
    /// `--yes`.
    pub(crate) is_confirmed: bool,
    /// Whether `protected = true` in `.kcli.toml` or the profile, or `KCLI_PROTECTED`, forbids drills and load tests.
    is_protected: bool,
    /// `--dry-run`.
    pub(crate) is_dry_run: bool,
    /// `--quiet`.
    pub(crate) is_quiet: bool,
    /// Cancelled by the first Ctrl-C.
    pub(crate) interrupt: CancellationToken,
    /// Whether the bootstrap addresses are those of controllers.
    is_to_controllers: bool,
    /// Shared with the task that waits for signals.
    pub(crate) activity: Arc<CommandActivity>,
    /// The hint for a user who connected to these addresses without credentials.
    login_hint: LoginHint,
    clock: SystemClock,
}

impl CommandContext {
    /// Reads flags, files and environment. If none of them names a cluster, `dev_bootstrap` is used, or else the
    /// usual port.
    pub(crate) fn new(
        global: &GlobalArgs,
        dev_bootstrap: Option<String>,
        login_hint: LoginHint,
    ) -> Result<Self> {
        let sources = SettingSources::collect(global)?;
        let timeout_given = sources.timeout()?;
        let mut settings = Settings::new(vec![Address::new("localhost", client::DEFAULT_PORT)]);
        if let Some(bootstrap) = dev_bootstrap {
            settings.set("bootstrap.servers", &bootstrap)?;
        }
        let timeout = timeout_given.unwrap_or(TIMEOUT_DEFAULT);
        settings.client.api_timeout = timeout;
        settings.client.request_timeout = timeout.min(settings.client.request_timeout);
        settings.client.connect_timeout = timeout.min(Duration::from_secs(5));
        settings.client.retry_backoff = RETRY_BACKOFF;
        "kcli".clone_into(&mut settings.client.client_id);
        // A mistyped name must not create a topic.
        settings.producer.may_create_topics = false;
        let mut security = Security::default();
        sources.apply(&mut settings, &mut security)?;
        sources.warn_of_java_settings(&security);
        Ok(Self {
            settings,
            security,
            complete_security: OnceCell::new(),
            local_route: OnceCell::new(),
            group_origin: sources.group_of_application().map(ToOwned::to_owned),
            connection_arguments: global.connection_arguments(),
            command_config: global.command_config.clone(),
            properties_file: sources.properties_file.clone(),
            profile: sources.profile.clone(),
            profile_registry: sources.profile_registry.clone(),
            output: output(global, sources.format()?),
            timeout_given,
            is_confirmed: global.yes,
            is_protected: sources.is_protected(),
            is_dry_run: global.dry_run,
            is_quiet: global.quiet,
            interrupt: CancellationToken::new(),
            is_to_controllers: global.is_to_controllers,
            activity: Arc::default(),
            login_hint,
            clock: SystemClock::new(),
        })
    }

    /// The producer settings, in which `--timeout` overrides `delivery.timeout.ms` and `max.block.ms`.
    pub(crate) fn producer_config(&self) -> ProducerConfig {
        let mut config = self.settings.producer.clone();
        if let Some(timeout) = self.timeout_given {
            config.delivery_timeout = timeout;
            config.block_max = timeout;
        }
        config
    }

    /// Connects.
    pub(crate) async fn client(&self) -> Result<Client> {
        self.client_with(self.settings.client.clone()).await
    }

    /// Connects with other settings than the context's.
    pub(crate) async fn client_with(&self, config: Config) -> Result<Client> {
        let security = self
            .complete_security
            .get_or_try_init(|| self.with_password());
        let security = security.await?;
        let bootstrap = config.bootstrap.clone();
        let route = self.local_route.get().cloned().flatten();
        let connecting = Box::pin(async {
            if self.is_to_controllers {
                Client::connect_to_controllers(config, security).await
            } else {
                Client::connect_via(config, security, route).await
            }
        });
        let connected = tokio::select! {
            connected = connecting => connected,
            () = self.interrupt.cancelled(), if !self.activity.defers_interrupts() => {
                return Err(CommandFailure::reported(ExitReason::Interrupted));
            }
        };
        connected.map_err(|error| {
            let mut failure = CommandFailure::from(error);
            if !security.has_login()
                && let Some(hint) = (self.login_hint)(&bootstrap)
            {
                failure.hints = vec![hint];
            }
            failure
        })
    }

    /// Asks for the password if a login lacks only that, and there is a terminal.
    async fn with_password(&self) -> Result<Security> {
        let mut security = self.security.clone();
        if let Some(user) = security.lacks_password_of() {
            let typed = self.ask_password(&format!("password for {user}")).await?;
            let password = typed.ok_or_else(|| {
                CommandFailure::usage(format!("the password of {user} is missing"))
                    .hint("set KCLI_SASL_PASSWORD, or sasl.password in the --command-config file")
            })?;
            security.set("sasl.password", &password)?;
        }
        Ok(security)
    }

    /// Asks for a password, which is not shown while it is typed. `None` without a terminal.
    pub(crate) async fn ask_password(&self, what: &str) -> Result<Option<String>> {
        self.activity.is_asking.store(true, Ordering::Relaxed);
        let typed = crate::password::ask(what, &self.interrupt).await;
        self.activity.is_asking.store(false, Ordering::Relaxed);
        typed
    }

    /// Uses this login where the settings name none. Needed before the first connection.
    pub(crate) fn log_in_by(&self, login: Security) {
        if !self.security.is_encrypted() && !self.security.has_login() {
            // It fails after the first connection, which then has shown that none is needed.
            drop(self.complete_security.set(login));
        }
    }

    /// Connects and returns an admin client.
    pub(crate) async fn admin(&self) -> Result<Admin> {
        self.client().await.map(Admin::new)
    }

    /// The current time.
    pub(crate) fn now_ms(&self) -> TimestampMs {
        self.clock.wall_ms()
    }

    /// A remark for people on standard error, unless `--quiet`.
    pub(crate) fn remark(&self, line: &str) {
        if !self.is_quiet {
            note(line);
        }
    }

    /// Asks before data is destroyed. Without a terminal, `--yes` is needed. A confirmed change
    /// [defers interrupts](Self::defer_interrupts).
    pub(crate) async fn confirm(&self, what: &str) -> Result {
        if self.is_confirmed {
            return self.defer_interrupts();
        }
        let what = match &self.profile {
            Some(name) => format!("{what} (profile {name})"),
            None => what.to_owned(),
        };
        self.activity.is_asking.store(true, Ordering::Relaxed);
        let answer = crate::confirmation::confirm(&what, &self.interrupt).await;
        self.activity.is_asking.store(false, Ordering::Relaxed);
        answer.and_then(|()| self.defer_interrupts())
    }

    /// Announces work that must be cleaned up, such as a fault, a throttle or a transaction. From now on, a command that
    /// handles Ctrl-C has as long as it needs after the first one.
    ///
    /// # Errors
    /// Ctrl-C was already pressed, so the work must not begin.
    pub(crate) fn defer_interrupts(&self) -> Result {
        if self.interrupt.is_cancelled() {
            return Err(CommandFailure::reported(ExitReason::Interrupted));
        }
        self.activity
            .defers_interrupts
            .store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Refuses a command that injects faults or generates load, if the cluster is protected.
    pub(crate) fn require_unprotected(&self, command: &str) -> Result {
        if !self.is_protected {
            return Ok(());
        }
        let message = format!("this cluster is protected, so {command} is not allowed");
        Err(CommandFailure::new(ExitReason::NotConfirmed, message).hint(
            "protected=true is set in the profile or in .kcli.toml, or KCLI_PROTECTED is set",
        ))
    }
}

/// The output for failures that happen before there is a context, from the flags and the environment.
pub(crate) fn output_before_context(global: &GlobalArgs) -> OutputOptions {
    let from_environment = sources::environment_format();
    output(global, global.output.or(from_environment))
}

fn output(global: &GlobalArgs, format: Option<OutputFormat>) -> OutputOptions {
    let lower = |names: &Vec<String>| names.iter().map(|n| n.trim().to_lowercase()).collect();
    OutputOptions {
        format: format.unwrap_or(OutputFormat::Table),
        columns: global.columns.as_ref().map(lower),
        has_header: !global.no_header,
        is_colored: global.color.applies(),
        width: terminal_width(),
    }
}

fn terminal_width() -> Option<u16> {
    if !std::io::stdout().is_terminal() {
        return None;
    }
    rustix::termios::tcgetwinsize(std::io::stdout())
        .ok()
        .map(|size| size.ws_col)
        .filter(|columns| *columns >= 20)
}

impl From<client::SettingError> for CommandFailure {
    fn from(error: client::SettingError) -> Self {
        let failure = Self::usage(error.to_string());
        match &error {
            client::SettingError::UnknownKey(key) => {
                let known = Settings::KEYS.iter().chain(Security::KEYS).copied();
                failure.hint_if(crate::nearest::did_you_mean(key, known))
            }
            _ => failure,
        }
    }
}
