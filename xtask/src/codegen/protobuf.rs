//! Generates the metadata records and the calls between nodes from `proto/`. The compiler is protox, so no `protoc` is needed.

use std::path::Path;

use anyhow::Result;
use prost_build::{Config, Module};

use super::Files;

pub(super) const RECORDS_FOLDER: &str = "crates/metadata/src/generated";
pub(super) const SERVICES_FOLDER: &str = "crates/rpc/src/generated";

const RECORDS: &[&str] = &["raudal/metadata/v1/records.proto"];
const SERVICES: &[&str] = &[
    "raudal/audit/v1/audit.proto",
    "raudal/control/v1/control.proto",
    "raudal/groups/v1/groups.proto",
    "raudal/lag/v1/lag.proto",
    "raudal/quorum/v1/quorum.proto",
];
/// Crate `rpc` has its own servers for these.
const CLIENTS_ONLY: &[&str] = &[
    "raudal/replication/v1/replication.proto",
    "raudal/requests/v1/requests.proto",
];
const HEADER: &str = "// Generated from `proto/` by `cargo xtask codegen`; do not edit.";

pub(super) fn generate(root: &Path) -> Result<Files> {
    let services = |has_server| {
        let tonic = tonic_prost_build::configure().build_server(has_server);
        let mut config = Config::new();
        config
            .extern_path(".raudal.metadata.v1", "::metadata::v1")
            .service_generator(tonic.service_generator());
        config
    };
    let mut files = Files::new();
    for (mut config, sources, folder) in [
        (Config::new(), RECORDS, RECORDS_FOLDER),
        (services(true), SERVICES, SERVICES_FOLDER),
        (services(false), CLIENTS_ONLY, SERVICES_FOLDER),
    ] {
        let descriptors = protox::compile(sources, [root.join("proto")])?.file;
        let requests = descriptors
            .into_iter()
            .map(|file| (Module::from_protobuf_package_name(file.package()), file));
        for (module, code) in config.bytes(["."]).generate(requests.collect())? {
            let path = Path::new(folder).join(module.to_file_name_or("_"));
            files.insert(path, format!("{HEADER}\n{code}"));
        }
    }
    Ok(files)
}
