# shellcheck shell=bash source-path=SCRIPTDIR
# The parts of server.properties and client.properties that depend on the pod or on a Secret.
source "${BASH_SOURCE[0]%/*}/common.sh"

# Prints the password in a mounted Secret, without the line ending that `echo` or an editor has appended.
read_password() { # FILE DESCRIPTION
  local password
  [ -f "$1" ] || fail "$2: the Secret or its key does not exist"
  password=$(<"$1")
  password=${password%$'\r'}
  [[ $password && $password != *$'\n'* ]] || fail "$2: the password must be one non-empty line"
  printf '%s' "$password"
}

# The nodes use a digest of their password, because a digest needs no escaping in JAAS or in properties.
node_password() {
  read_password "$mounts/auth/password" auth.nodeSecret | sha256sum | cut -d ' ' -f 1
}

# Lets kcli connect to the inter-broker listener, as a super user if clients authenticate.
write_client_properties() { # BOOTSTRAP_SERVERS
  local password
  cat "$mounts/chart/client.properties"
  echo "bootstrap.servers=$1"
  if [ "$AUTH" = true ]; then
    password=$(node_password)
    printf '%s\n' sasl.mechanism=PLAIN sasl.username=raudal-node "sasl.password=$password"
  fi
} >"$KCLI_COMMAND_CONFIG"

server_properties() { # COMPONENT POD_INDEX [RACK] [EXTERNAL_ADDRESS]
  cat "$mounts/chart/$1.properties"
  "$1_identity" "${@:2}"
  if [ "$AUTH" = true ]; then node_credentials; fi
}

controller_identity() { # POD_INDEX
  echo "node.id=$((1000 + $1))"
  echo "process.roles=controller"
  echo "listeners=CONTROLLER://:9093"
}

broker_identity() { # POD_INDEX [RACK] [EXTERNAL_ADDRESS]
  local id=$1 rack=${2:-} external=${3:-} host=$RELEASE-$1.$NODES_DOMAIN
  local roles=broker listeners=CLIENT://:9092,INTERNAL://:9094
  if ((id < COMBINED_NODES)); then
    roles+=,controller
    listeners+=,CONTROLLER://:9093
  fi
  echo "node.id=$id"
  echo "process.roles=$roles"
  echo "listeners=$listeners${external:+,EXTERNAL://:9095}"
  echo "advertised.listeners=CLIENT://$host:9092,INTERNAL://$host:9094${external:+,EXTERNAL://$external}"
  if [ -n "$rack" ]; then echo "broker.rack=$rack"; fi
}

node_credentials() {
  local listener password
  password=$(node_password)
  for listener in internal controller; do
    echo "listener.name.$listener.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule" \
      "required username=\"raudal-node\" password=\"$password\" user_raudal-node=\"$password\";"
  done
}
