# The environment of all scripts in this folder, and how .ci/run runs its stages.
# A stage is a function named stage_NAME, and the script lists them in `stages`.
# However the script ends, it prints a table with the minutes, budget and result of each stage, and after it what a
# stage has written to "$scratch/epilogue". A truncated log keeps these last lines.
# shellcheck shell=bash

mkdir -p .work
# Nothing is compiled twice here, so incremental caches would only cost time.
export CARGO_INCREMENTAL=0
# Python compiles only the modules that are imported, and only once.
export PIP_COMPILE=false PYTHONDONTWRITEBYTECODE=

declare -A background
# The minutes that a stage, or "total", should take on two cores. Machines differ, so more is reported but does not fail.
declare -A budgets
results=()
failures=0
scratch=
# The label and start time of the stage in progress.
running=()

# Exits with the script's usage unless each argument is a stage, and prepares the machine.
begin() { # STAGE...
  local name
  for name; do
    # shellcheck disable=SC2154 # The script that sources this file sets `stages`.
    if [[ " ${stages[*]} " != *" $name "* ]]; then
      sed -n '2,/^set /s/^# \{0,1\}//p' ".ci/${0##*/}" >&2
      exit 2
    fi
  done
  scratch=$(mktemp -d)
  trap finish EXIT
  make --silent setup
}

# Runs a stage up to its first failing command. The script goes on, and `failures` counts the stages that failed.
# Never call it in a condition: bash would ignore `set -e` inside the stage.
run_stage() { # STAGE
  local started=$SECONDS status
  running=("$1" "$started")
  printf '\n== %s\n' "$1"
  set +e
  (
    set -e
    "stage_$1"
  )
  status=$?
  set -e
  record "$1" "$started" "$status"
}

# Starts a function in the background. It gets a session of its own, so that `finish` can end all its processes and
# so that Linux, which divides the processors among sessions first, does not let the compilers starve it.
start() { # FUNCTION
  setsid bash -euo pipefail -c "$(declare -f "$1"); $1" >".work/$1.log" 2>&1 </dev/null &
  background[$1]=$!
}

# Waits for a function that `start` has started, and prints its output. The table shows the time spent waiting.
await() { # FUNCTION LABEL
  local started=$SECONDS status=0
  running=("$2" "$started")
  printf '\n== %s\n' "$2"
  wait "${background[$1]}" || status=$?
  unset "background[$1]"
  cat ".work/$1.log"
  record "$2" "$started" "$status"
}

record() { # LABEL STARTED STATUS
  local result=passed
  running=()
  [ "$3" = 0 ] || result=FAILED failures=$((failures + 1))
  results+=("$(row "$1" $((SECONDS - $2)) "$result")")
}

row() { # LABEL SECONDS RESULT
  local budget=${budgets[${1%% *}]:-} result=$3
  [ -z "$budget" ] || [ "$2" -le $((budget * 60)) ] || result+=", OVER BUDGET"
  printf '%-24s %4d:%02d  %6s  %s\n' "$1" $(($2 / 60)) $(($2 % 60)) "${budget:--}" "$result"
}

finish() {
  local status=$? group result=passed
  for group in "${background[@]}"; do kill -- "-$group" 2>/dev/null || true; done
  # After a signal, such as that of a time limit, the status can be 0 although a stage has not finished.
  [ "${#running[@]}" = 0 ] || record "${running[@]}" 1
  [ "$failures" = 0 ] || status=1
  [ "$status" = 0 ] || result=FAILED
  printf '\n%-24s %7s  %6s  %s\n' stage minutes budget result
  printf '%s\n' "${results[@]}" "$(row total "$SECONDS" "$result")"
  [ ! -s "$scratch/epilogue" ] || printf '\n%s\n' "$(cat "$scratch/epilogue")"
  rm -rf "$scratch"
  exit "$status"
}

# With the features of the whole workspace, which --examples selects, a program shares the tests' dependencies.
build_like_tests() { cargo build --locked --workspace --examples "$@"; }
