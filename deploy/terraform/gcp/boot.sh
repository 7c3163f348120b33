#!/usr/bin/env bash
# Makes this machine of Google's a node of a Raudal cluster, as Terraform has described it in the machine's metadata. It
# runs at every boot, and as `sudo raudal-setup`. What is as it should be stays, and so does a server that runs.
#
# systemd does not start the server at boot; this script does. If an update fails, it starts the server with the package
# and the configuration that are installed, and then ends with an error.
set -euo pipefail
umask 077

data=/var/lib/raudal
disk=/dev/disk/by-id/google-data
config=/etc/raudal/server.properties
# The configuration from before a change, kept until the server has started with the new one.
former_config=$config.former
secret=/etc/raudal/secret
installed=/etc/raudal/package.sha256
# Exists once this machine knows that the cluster has been founded.
founded=/etc/raudal/founded
creation_key=raudal.auto.create.cluster.enable
# The beginning of a server.properties from the module's template. The package installs one for a cluster of one node.
config_header='^# Terraform'

say() { echo "raudal: $*"; }
fetch() { curl --silent --show-error --fail --retry 5 --retry-connrefused "$@"; }
metadata() { fetch -H "Metadata-Flavor: Google" "http://metadata.google.internal/computeMetadata/v1/instance/$1"; }
attribute() { metadata "attributes/raudal-$1"; }

# Asks a service of Google's in the name of this machine's service account.
google() {
  local token
  token=$(metadata service-accounts/default/token | sed -n 's/.*"access_token" *: *"\([^"]*\)".*/\1/p')
  # Other users of the machine can read command lines, so the token goes through standard input.
  fetch -H @- "$@" <<<"Authorization: Bearer $token"
}

# A new permission on a bucket takes a while to propagate, so every error is retried.
storage() { # PATH CURL-OPTIONS...
  google --retry 30 --retry-delay 10 --retry-all-errors "${@:2}" "https://storage.googleapis.com/$1"
}

is_running() { systemctl --quiet is-active raudal; }
is_configured() { grep --quiet --no-messages "$config_header" "$config"; }
has_data() { [ -e "$data/meta.properties" ]; }

# kcli and administrators start the service too, possibly before this script has finished or after it has failed. The
# server must then neither write to the boot disk nor run with the package's configuration.
guard_service() {
  install -D --mode 644 /dev/stdin /etc/systemd/system/raudal.service.d/terraform.conf <<END
[Unit]
AssertPathIsMountPoint=$data

[Service]
ExecCondition=/bin/grep --quiet "$config_header" $config
ExecStartPost=+/bin/rm -f $former_config
END
  systemctl daemon-reload
}

# With `kcli cluster roll --upgrade 'sudo raudal-setup'`, nodes take over one by one what Terraform has changed. Google's
# own command for it hides whether the script has failed.
offer_command() {
  cat >/usr/local/sbin/raudal-setup <<'END'
#!/usr/bin/env bash
set -euo pipefail
script=$(curl --silent --show-error --fail -H "Metadata-Flavor: Google" \
  http://metadata.google.internal/computeMetadata/v1/instance/attributes/startup-script)
exec bash -c "$script"
END
  chmod 755 /usr/local/sbin/raudal-setup
}

install_file() {
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --allow-downgrades -o DPkg::Lock::Timeout=600 \
    -o DPkg::Options::=--force-confold "$1"
}

install_package() {
  local sha256 folder
  sha256=$(attribute package-sha256)
  [ "$(cat "$installed" 2>/dev/null)" != "$sha256" ] || return 0
  if is_running; then
    say "a different package is available; kcli cluster roll --upgrade 'sudo raudal-setup' installs it node by node"
    return
  fi
  folder=$(mktemp -d)
  storage "$(attribute package)" --output "$folder/raudal.deb"
  sha256sum --check --quiet <<<"$sha256  $folder/raudal.deb"
  # The second try is for a machine that went down in the middle of the first.
  install_file "$folder/raudal.deb" || { dpkg --configure -a --force-confold && install_file "$folder/raudal.deb"; }
  rm -r "$folder"
  echo "$sha256" >"$installed"
}

mount_data() {
  if ! mountpoint --quiet "$data"; then
    for _ in {1..60}; do
      [ ! -e "$disk" ] || break
      sleep 1
    done
    # Only a disk that begins with nothing but zeros is new. One that cannot be read is not.
    if cmp --silent --bytes=1048576 "$disk" /dev/zero; then
      say "formatting the new disk"
      mkfs.ext4 -q -m 0 "$disk"
    fi
    mkdir -p "$data"
    mount -o noatime "$disk" "$data"
  fi
  if [ -b "$disk" ]; then
    # The disk may have grown.
    resize2fs "$disk" &>/dev/null || say "the file system could not be enlarged"
  fi
}

own_data() {
  # On a new machine the user may have another number than on the one that the disk comes from.
  [ "$(stat --format %U "$data")" = raudal ] || chown --recursive raudal:raudal "$data"
  chmod 700 "$data"
}

# Asks the bucket whether the cluster has been founded. A node with an empty disk always asks, because an administrator
# may have deleted the object in order to found a new cluster.
look_up_founding() {
  local listing
  if [ -e "$founded" ] && has_data; then return; fi
  # A listing tells a missing object from a missing bucket or permission.
  listing=$(storage "storage/v1/b/$(attribute state-bucket)/o?prefix=founded")
  if grep --quiet '"name" *: *"founded"' <<<"$listing"; then touch "$founded"; else rm -f "$founded"; fi
}

# The service becomes active only when the quorum has formed, so a slow or rebooted machine cannot get here too early.
record_founding() {
  if [ -e "$founded" ] || ! is_running; then return; fi
  forbid_new_cluster "$config"
  storage "$(attribute state-bucket)/founded" --upload-file "$data/meta.properties" --output /dev/null
  touch "$founded"
}

# A value from the module's `settings` takes precedence.
forbid_new_cluster() { # FILE
  grep --quiet "^$creation_key=" "$1" || echo "$creation_key=false" >>"$1"
}

# Unpacks the folder that `kcli security init` has made for this node, over a copy of the installed files.
stage_secret() {
  local name answer
  name=$(attribute secret)
  rm -rf "$secret.new"
  install --directory --mode 700 --owner raudal --group raudal "$secret"
  cp --archive "$secret" "$secret.new"
  [ "$name" != none ] || return 0
  until answer=$(google "https://secretmanager.googleapis.com/v1/$name/versions/latest:access"); do
    [ ! -e "$secret/node.pem" ] || return 0
    say "secret $name has no version that this machine can read; retrying in 10 s"
    sleep 10
  done
  sed -n 's/.*"data" *: *"\([^"]*\)".*/\1/p' <<<"$answer" | base64 --decode |
    tar --extract --gzip --no-same-owner --directory "$secret.new"
  chown --recursive raudal:raudal "$secret.new"
}

# Installs the configuration and the staged secret, unless `raudal check-config` rejects them.
write_config() {
  local new=$config.new
  attribute properties >"$new"
  [ ! -e "$founded" ] || forbid_new_cluster "$new"
  sed "s:$secret/:$secret.new/:g" "$new" >"$config.staged"
  raudal check-config "$config.staged"
  # File by file: a running server looks for new certificates.
  find "$secret.new" -type f -exec mv --target-directory "$secret" {} +
  rm -r "$secret.new" "$config.staged"
  if is_configured && ! cmp --silent "$new" "$config"; then
    [ -e "$former_config" ] || cp --archive "$config" "$former_config"
    ! is_running || say "the configuration has changed; kcli cluster roll applies it node by node"
  fi
  chown root:raudal "$new"
  chmod 640 "$new"
  mv "$new" "$config"
}

# Users whom the cluster has from its first start, if the folder has a file with them.
add_first_users() {
  if [ -f "$secret/users.txt" ] && [ ! -e "$founded" ] && ! has_data; then
    runuser --user raudal -- raudal format --config "$config" --cluster-id "$(attribute cluster-id)" \
      --add-scram "@$secret/users.txt"
  fi
}

update() {
  install_package
  own_data
  stage_secret
  look_up_founding
  write_config
  add_first_users
}

start_server() {
  ! is_running || return 0
  [ ! -e "$founded" ] || forbid_new_cluster "$config"
  if ! systemctl start raudal; then
    journalctl --unit raudal --lines 5 --output cat >&2
    return 1
  fi
  rm -f "$former_config"
}

guard_service
offer_command
mount_data

# Behind `if` or `||`, bash would go on after a command of `update` has failed.
set +e
(
  set -e
  update
)
status=$?
set -e
if [ "$status" != 0 ]; then
  if ! is_configured || ! has_data; then exit "$status"; fi
  say "the update failed; the server keeps running with the installed version"
fi

if ! start_server; then
  [ -e "$former_config" ] || exit 1
  say "the server does not start with the new configuration; restoring the previous configuration"
  mv "$former_config" "$config"
  status=1
  start_server
fi
record_founding
say "node $(sed -n 's/^node.id=//p' "$config") is running"
exit "$status"
