# What a newcomer needs: `make run` and `make test`. Both set up what they need first.
# `make help` lists the main targets, and `make help-all` the rest.

# This comes first, because Windows has neither bash nor uname.
ifneq ($(if $(filter Windows_NT,$(OS)),Windows,$(shell uname -s)),Linux)
$(error Raudal builds and runs only on Linux. Use the container: "docker compose -f deploy/compose/compose.yml up" \
  (docs/container.md). On Windows, you can also run make in WSL 2)
endif

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

CARGO ?= cargo
WORK ?= $(CURDIR)/.work
CONFIG ?=
FUZZ_SECONDS ?= 20
FUZZ_SEED ?=
RUNS ?= 2000
BENCH ?= --quick
CLIENTS ?=
NATS ?=
DISK ?=
SCALE ?= crowd
MIRROR ?= kills migrate adopt
PACKAGES ?=
SEED ?= 1
FILTER ?=
# Eight test slots for each processor; .config/nextest.toml says how many a test takes.
SLOTS ?= $(shell expr 8 '*' $$(getconf _NPROCESSORS_ONLN))

# `cargo xtask` with the features of the whole workspace, which --examples selects, so that it shares the tests' dependencies.
XTASK = $(CARGO) build --quiet --locked --workspace --bin xtask --examples && "$${CARGO_TARGET_DIR:-target}/debug/xtask"

# Builds with the profile `quick`, and shares the tests' dependencies: see docs/adr/0031-build-profiles.md.
QUICK = CARGO_BUILD_BUILD_DIR="$${CARGO_TARGET_DIR:-target}" $(CARGO) build --locked --target-dir target/quick \
	--profile test --config 'profile.test.inherits="quick"' -p raudal -p kcli --features tokio/test-util

# Each target that calls nextest builds the server first. Naming it lets you edit its source during a run.
# Some tests hold both ends of a thousand connections, and a login shell usually allows 1,024 open files.
NEXTEST = RAUDAL_BIN="$${RAUDAL_BIN:-$$(realpath -m "$${CARGO_TARGET_DIR:-target}/debug/raudal")}" \
	PATH="$$(tests/tools cargo-nextest):$$PATH" $(SHELL) -c 'ulimit -Sn hard && exec "$$@"' - $(CARGO) nextest
# Selects the tests of a filterset. KAFKA_LIBS enables those that have `#[ignore]`. A test that lacks something else has the
# reason in brackets before its name.
SELECT = --locked --workspace $(if $(KAFKA_LIBS),--run-ignored all -E '($(1)) - test(/^\[/)',-E '$(1)')
# All integration tests, including the programs with `test = false`, which `make test` does not even build.
INTEGRATION = --test '*'
# What `make test` leaves out: those programs, and all scenarios with real processes but three.
SECOND_TIER = binary_id(kcli::cli) | binary_id(kcli::cluster) | binary_id(kcli::course) | binary_id(kcli::it) \
	| binary_id(kcli::kafka_tools) | binary_id(raudal::e2e) | binary_id(cluster-tests::compaction) \
	| binary_id(cluster-tests::share_consumer) | binary_id(bucket::contract) \
	| (binary(scenarios) \
	- test(=raudal::a_killed_leader_loses_nothing_acknowledged) \
	- test(=raudal::committed_offsets_survive_coordinators_that_die_again_and_again) \
	- test(=raudal::transactions_survive_their_coordinator_and_their_producers))

# Prints the description of each target that matches a regular expression.
DESCRIBE = sed -nE "s/^($(1)):.*\#\# /\1\t/p" $(MAKEFILE_LIST) | expand -t 16

.PHONY: help help-all
help:
	@for target in run test test-all verify build; do $(call DESCRIBE,$$target); done
	@printf '\nmake help-all lists all targets, including the test suites and benchmarks.\n'

help-all:
	@$(call DESCRIBE,[a-z-]+)

.PHONY: setup
setup: ## check for (and where possible install) the compilers
	@tests/setup

.PHONY: run
run: announce quick ## build and start three brokers here, ports 9092 to 9094 (CONFIG=server.properties: one server, yours)
ifeq ($(CONFIG),)
	target/quick/kcli dev start --raudal target/quick/raudal
else
	target/quick/raudal $(CONFIG)
endif

.PHONY: announce
announce:
	@echo "Builds raudal and kcli, then starts them. The first time takes about 11 minutes on two 2 GHz processors, later seconds."

.PHONY: quick
quick: setup ## build raudal and kcli in minutes, to try them out: target/quick
	$(QUICK)
	@ln -f target/quick/debug/{raudal,kcli}{,.d} target/quick

.PHONY: build
build: setup ## build raudal and kcli for production, which takes about twice as long as `make quick`: target/release
	$(CARGO) build --release --locked -p raudal -p kcli

.PHONY: packages
packages: setup ## tarballs, .deb, .rpm, wheel and debug files in target/packages (PACKAGES='--profile quick': to try them out)
	deploy/packages/build $(PACKAGES)

.PHONY: server
server: setup
	$(CARGO) build --locked --workspace --bin raudal --examples

.PHONY: test
test: server ## unit tests, simulated clusters, and failovers of three real brokers; FILTER=text selects tests by name
	$(NEXTEST) run --tests $(call SELECT,not ($(SECOND_TIER))) --test-threads $(SLOTS) $(FILTER)

# FILTER has to match in at least one of the tiers.
.PHONY: test-all
test-all: ## `make test`, and then all other tests; those that need Kafka's jars use KAFKA_LIBS
ifneq ($(FILTER),)
	@$(MAKE) --silent test-list test-rest-list LIST='oneline $(FILTER)' | grep . >/dev/null || \
		{ echo "no test matches FILTER=$(FILTER), or the tests do not build" >&2; exit 1; }
endif
	NEXTEST_NO_TESTS=warn $(MAKE) --no-print-directory --jobs=1 --keep-going test test-rest

.PHONY: test-rest
test-rest: setup
	$(NEXTEST) run $(INTEGRATION) $(call SELECT,$(SECOND_TIER)) --test-threads $(SLOTS) $(FILTER)
ifeq ($(FILTER),)
	$(CARGO) test --quiet --locked --workspace --doc
endif

LIST = json
.PHONY: test-list test-rest-list
test-list: setup
	@$(NEXTEST) list --tests $(call SELECT,all()) --message-format $(LIST)
test-rest-list: setup
	@$(NEXTEST) list $(INTEGRATION) $(call SELECT,all()) --message-format $(LIST)

.PHONY: scenarios
scenarios: setup ## the fault scenarios, including those that take too long for `make test-all`; full disks need root
	tests/interop/run --install
	KAFKA_LIBS=$$(tests/tools kafka-libs); export KAFKA_LIBS; \
	CHAOS_ALL=1 $(NEXTEST) run --locked --workspace $(INTEGRATION) -E 'binary(scenarios) - test(the_balancer)' $(FILTER)

.PHONY: controls
controls: setup ## the tests that only Apache Kafka takes part in: they show that a scenario or a lesson expects the right thing
	tests/interop/run --install
	KAFKA_LIBS=$$(tests/tools kafka-libs); export KAFKA_LIBS; \
	CHAOS_ALL=1 $(NEXTEST) run --locked --workspace $(INTEGRATION) --ignore-default-filter -E 'not default()'

.PHONY: simcluster
simcluster: RUNS = 100
simcluster: setup ## real nodes in simulated time under random faults: RUNS seeds from SEED on, until one fails (crates/simcluster)
	$(CARGO) run --release --locked -p simcluster -- --seed $(SEED) --runs $(RUNS)

.PHONY: mutants
mutants: setup ## deliberate bugs in the product, which simcluster or a property test must detect (crates/simcluster/mutants.txt)
	$(XTASK) mutants

.PHONY: verify
verify: style lints rustdoc ## the static checks: style, lints and rustdoc; changes no source

.PHONY: style
style: setup ## rustfmt, and the linters for shell, Python and GitHub workflows (tests/lint)
	$(CARGO) fmt --all --check
	tests/lint

.PHONY: tidy
tidy: setup ## generated code, and the repository's own rules
	$(XTASK) codegen --check
	$(XTASK) tidy

.PHONY: lints
lints: tidy ## tidy and clippy; also checks the fuzz targets and oracles, which are outside the workspace
	$(CARGO) clippy --locked --workspace --all-targets -- -D warnings
	$(CARGO) check --quiet --locked --manifest-path fuzz/Cargo.toml --target-dir target
	$(CARGO) clippy --quiet --locked --manifest-path tests/oracles/Cargo.toml --target-dir target -- -D warnings

.PHONY: rustdoc
rustdoc: setup ## the API documentation in target/doc; fails on a broken link
	RUSTDOCFLAGS="-D warnings" $(CARGO) doc --locked --workspace --no-deps --document-private-items

.PHONY: deny
deny: ## licences, sources and bans of the dependencies
	$(CARGO) fetch --quiet --locked
	PATH="$$(tests/tools cargo-deny):$$PATH" $(CARGO) deny --offline --locked check --hide-inclusion-graph bans licenses sources

.PHONY: advisories
advisories: ## known vulnerabilities of the dependencies; downloads the RustSec database
	PATH="$$(tests/tools cargo-deny):$$PATH" $(CARGO) deny --locked check advisories

.PHONY: kafka-libs
kafka-libs: ## Apache Kafka's jars, the oracle of many tests; prints their folder
	@tests/tools kafka-libs

.PHONY: interop
interop: quick ## real clients in five languages against a fresh server
	tests/interop/run --binary target/quick/raudal

.PHONY: clients
clients: quick ## ten consumers over unusual logs and through broker events; CLIENTS=--kafka: the control (Debian, micromamba; tests/clients/README.md)
	tests/clients/run target/quick $(CLIENTS)

.PHONY: permissions
permissions: ## records Apache Kafka's authorization decisions: the table that a test compares Raudal with
	tests/interop/permissions

.PHONY: answers
answers: ## asks Apache Kafka about transactions, request by request: the table that `make interop` compares Raudal with
	tests/interop/answers --write

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZ_SECONDS each; FUZZ_SEED=n searches from a new seed (needs a nightly toolchain)
	PATH="$$(tests/tools cargo-fuzz):$$PATH" tests/fuzz $(FUZZ_SECONDS) $(FUZZ_SEED)

.PHONY: oracles
oracles: setup ## RUNS generated schemas and records from SEED on, compared with other libraries (tests/oracles)
	$(CARGO) run --locked --manifest-path tests/oracles/Cargo.toml --target-dir target/oracles -- $(SEED) $(RUNS)

.PHONY: installed
installed: quick ## packages, the service, containers, the course on two VMs, and three machines that become a cluster (root, Debian)
	tests/packages/platforms
	tests/packages/run
	tests/wheel/run
	tests/hosts/service target/quick
	tests/container/run
	tests/testcontainers/run
	tests/slides/run target/quick
	tests/gcp/run
	tests/hosts/run

.PHONY: helm
helm: quick ## the Helm chart without a cluster: helm lint, the schema and the rendered manifests
	tests/helm/run target/quick

.PHONY: kubernetes
kubernetes: quick ## the Helm chart with real pods under load; FILTER=journey (root, Debian, micromamba; tests/kubernetes/README.md)
	tests/kubernetes/run target/quick $(FILTER)

.PHONY: watched
watched: quick ## the console in Chromium, dashboards and alerts in Prometheus (Node 20, Debian or Ubuntu)
	tests/console/run target/quick
	tests/monitoring/run target/quick

.PHONY: keycloak
keycloak: quick ## single sign-on and group ACLs against Keycloak, with Chromium and the Java client (user namespaces; tests/keycloak/README.md)
	tests/keycloak/run target/quick

.PHONY: kerberos
kerberos: quick ## SASL/GSSAPI against MIT's KDC, with Java, kcat, kcli and Kafka; FILTER=rotation (user namespaces, ip, apt)
	tests/kerberos/run target/quick '$(FILTER)'

.PHONY: pictures
pictures: quick ## takes the README's picture of the console during a failover (Node 20, Chromium)
	tests/console/run --pictures target/quick

.PHONY: chaos
chaos: quick ## random faults by seed against a cluster of processes (DURATION=s RUNS=n RUN_SECONDS=s SEED=n LOAD=records or transactions TARGET=raudal or kafka)
	$(QUICK) -p cluster-tests --bin chaos --bin member
	if [ "$${TARGET:-}" = kafka ]; then KAFKA_LIBS=$$(tests/tools kafka-libs); export KAFKA_LIBS; fi; \
	RAUDAL_BIN=target/quick/raudal target/quick/debug/chaos

.PHONY: bench-cost
bench-cost: build ## the bytes between three zones, beside Kafka; FILTER=bucket (user namespaces, nft, micromamba; docs/cost.md)
	tests/cost/run target/release/raudal $(FILTER)

.PHONY: faults
faults: quick ## the outages of real clients while one node is sick; FILTER=isolated (user namespaces, nft, strace; tests/faults/README.md)
	tests/faults/run target/quick $(FILTER)

.PHONY: power
power: quick ## power cuts of all nodes under transactions, on real ext4 and XFS (root, loop devices, xfsprogs)
	"$$(tests/tools confluent-kafka)/python" tests/power/run target/quick

.PHONY: upgrade
upgrade: server ## upgrades a cluster of the latest release node by node under load, rolls it back, upgrades it again, and migrates an older one
	$(CARGO) build --locked --workspace --bin kcli --examples
	RAUDAL_FORMER=$$(tests/former); export RAUDAL_FORMER; \
	tests/upgrade/run "$$RAUDAL_FORMER" "$${CARGO_TARGET_DIR:-target}/debug"; \
	$(NEXTEST) run --locked --workspace --test scenarios --no-capture raudal::a_cluster_is_upgraded

.PHONY: buckets
buckets: setup ## the bucket client against emulators of S3, GCS and Azure (needs micromamba, Node.js and network namespaces)
	SEAWEEDFS=$$(tests/tools seaweedfs); AZURITE=$$(tests/tools azurite); export SEAWEEDFS AZURITE; \
	$(NEXTEST) run --locked --workspace --test contract

.PHONY: tiered
tiered: setup ## tiered storage against SeaweedFS: kills, cuts, a replaced disk and a restore (needs micromamba and network namespaces)
	SEAWEEDFS=$$(tests/tools seaweedfs); KAFKA_LIBS=$$(tests/tools kafka-libs); PATH="$$(tests/tools cargo-nextest):$$PATH"; \
	export SEAWEEDFS KAFKA_LIBS; \
	$(CARGO) nextest run --locked --workspace $(INTEGRATION) --no-run; \
	CHAOS_ALL=1 tests/buckets/run s3 $(CARGO) nextest run --frozen --workspace $(INTEGRATION) --no-capture -E 'binary(scenarios) & test(tiered)'

.PHONY: balancer
balancer: setup ## the balancer on four brokers with small disks: a new broker, a dead one, a full disk, hot leaders (needs user namespaces)
	KAFKA_LIBS=$$(tests/tools kafka-libs); PATH="$$(tests/tools cargo-nextest):$$PATH"; export KAFKA_LIBS; \
	$(CARGO) nextest run --locked --workspace $(INTEGRATION) --no-run; \
	CHAOS_ALL=1 unshare --map-root-user --mount $(CARGO) nextest run --frozen --workspace $(INTEGRATION) --no-capture raudal::the_balancer

.PHONY: bench
bench: setup ## micro-benchmarks of the hot paths, allocations counted
	$(CARGO) bench --locked -p benches --bench hot

.PHONY: bench-kafka
bench-kafka: build ## three brokers beside three of Apache Kafka, in turns; BENCH='--pairs 5 e2e_1k' (tests/bench/README.md)
	$(CARGO) build --release --locked -p benches --bin load
	tests/bench/run $(BENCH)

.PHONY: bench-nats
bench-nats: build ## compare with NATS JetStream, which must be installed; NATS='--pairs 1' (tests/bench/README.md)
	$(CARGO) build --release --locked -p benches --bin load
	tests/bench/nats $(NATS)

.PHONY: bench-zones
bench-zones: build ## compare with Kafka at round trips of 1 to 100 ms; ZONES='--pairs 1' (tests/bench/README.md)
	$(CARGO) build --release --locked -p benches --bin load
	tests/bench/zones $(ZONES)

.PHONY: bench-disk
bench-disk: build ## three brokers on disks with a cloud's limits; DISK='--kafka durable' (root, cgroup v1; tests/bench/README.md)
	$(CARGO) build --release --locked -p benches --bin load
	tests/bench/disk $(DISK)

.PHONY: bench-failover
bench-failover: build ## the pause of active partitions beside 1,000 to 40,000 idle ones; FAILOVER='--kills 3' (tests/bench/README.md)
	$(CARGO) build --release --locked -p benches --bin load
	"$$(tests/tools confluent-kafka)/python" tests/bench/failover $(FAILOVER)

.PHONY: mirror
mirror: build ## the mirror beside MirrorMaker 2 under kills, and both ways over from Kafka; MIRROR=bench: their CPU (tests/bench/README.md)
	"$$(tests/tools confluent-kafka)/python" tests/bench/mirror $(MIRROR)

.PHONY: sources
sources: quick ## migrations and promotions from Kafka 2.6, 3.6, 4.4 and three imitated products; FILTER=redpanda (tests/sources/README.md)
	"$$(tests/tools confluent-kafka)/python" tests/sources/run target/quick '$(FILTER)'

.PHONY: soak
soak: quick ## 20 minutes of topics, groups and clients that come and go; fails if memory keeps growing; SOAK='--rate 2' (tests/bench/README.md)
	"$$(tests/tools confluent-kafka)/python" tests/bench/soak target/quick/raudal $(SOAK)

.PHONY: scale
scale: build ## a healthy client in a crowd; SCALE=readers: stalled consumers; SCALE=partitions: 100,000 with records; SCALE=state: producers and segments; SCALE=million (tests/bench/README.md)
	$(CARGO) build --release --locked -p benches --bin load
	tests/bench/scale $(SCALE)
