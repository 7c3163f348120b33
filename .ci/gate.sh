# Runs the stages of .ci/nightly, and stores their results. tests/gate tests it.
#
# .work/gate/STAGE/HASH/ has the reports of a stage, and a file `result` with one line: STATE SECONDS START [DETAIL].
# The state is `interrupted` from the start of the stage until its end, so no signal can leave a false result.
# shellcheck shell=bash

store=$PWD/.work/gate
# Locked while a run lasts. It contains the name of the current stage.
lock_file=$PWD/.work/gate.lock
stages=()
declare -A summaries words hosts shortened hashes
# Paths that no stage reads, unless one of its suites refers to them.
unread=()

# Declares the stage that the function stage_NAME runs. Each word is one of:
#   PATH              a suite or page that it reads, besides the files that all stages share; see .ci/inputs
#   VARIABLE=DEFAULT  a variable that it reads; a number below the default shortens the stage
#   @debian           GitHub runs it as root in Debian, and not on the runner itself
stage() { # NAME SUMMARY [WORD]...
  local word variable default
  stages+=("$1")
  summaries[$1]=$2 hosts[$1]=runner words[$1]=
  for word in "${@:3}"; do
    case $word in
      @debian) hosts[$1]=debian ;;
      *=*)
        variable=${word%%=*} default=${word#*=}
        printf -v "$variable" %s "${!variable:-$default}"
        if [ -n "$default" ]; then
          [[ ${!variable} =~ ^[1-9][0-9]*$ ]] || { echo "$variable must be a positive number" >&2 && exit 2; }
          [ "${!variable}" -ge "$default" ] || shortened[$1]+=" $variable=${!variable}"
          summaries[$1]+=" ($word)"
        fi
        words[$1]+=" $variable=$(printf %s "${!variable}" | base64 --wrap 0)"
        ;;
      *) words[$1]+=" $word" ;;
    esac
  done
}

# Ends the current stage, which is then stored as skipped.
skip() { # REASON
  echo "skipped: $1"
  echo "${1//$'\n'/ }" >"$reports/skipped"
  exit 0
}

# Prints the folder of a stage's result for the current inputs.
folder_of() { echo "$store/$1/${hashes[$1]}"; } # STAGE

hash_inputs() {
  local name hash lines declarations=("- ${unread[*]}")
  for name in "${stages[@]}"; do declarations+=("$name ${words[$name]}"); done
  lines=$(.ci/inputs "${declarations[@]}")
  while read -r name hash; do hashes[$name]=$hash; done <<<"$lines"
}

# Never call it in a condition: bash would ignore `set -e` inside the stage.
run_and_store() { # STAGE
  local reports start started=$SECONDS status state=passed detail=
  reports=$(folder_of "$1") start=$(date --utc +%FT%RZ)
  rm -rf "$reports"
  mkdir -p "$reports"
  echo "interrupted - $start" >"$reports/result"
  echo "$1" >"$lock_file"
  printf '\n== %s\n' "$1"
  set +e
  (
    set -e
    trap 'exit 130' INT
    # This shell keeps the lock even if its parent is killed. A daemon that the stage leaves behind does not inherit it.
    "stage_$1" {lock}>&-
  )
  status=$?
  set -e
  hash_inputs
  if [ "$reports" != "$(folder_of "$1")" ]; then
    state=outdated detail="its files changed while it ran"
  elif [ "$status" != 0 ]; then
    state=failed detail="exit code $status"
  elif [ -f "$reports/skipped" ]; then
    state=skipped detail=$(<"$reports/skipped")
  elif [ -n "${shortened[$1]:-}" ]; then
    state=shortened detail=${shortened[$1]# }
  fi
  echo "$state $((SECONDS - started)) $start $detail" >"$reports/result"
}

# Sets `state`, `seconds`, `start` and `detail`.
read_result() { # STAGE
  local current=$store/$1/${hashes[$1]}/result file latest=
  state="never run" seconds=- start=- detail=
  if [ -s "$current" ]; then
    read -r state seconds start detail <"$current"
    if [ "$state" = interrupted ] && [ -e "$lock_file" ] && [ "$(<"$lock_file")" = "$1" ]; then
      flock --shared --nonblock "$lock_file" true || state=running
    fi
    return
  fi
  for file in "$store/$1"/*/result; do
    if [ -s "$file" ] && [[ -z $latest || $file -nt $latest ]]; then latest=$file; fi
  done
  if [ -n "$latest" ]; then
    read -r state seconds start _ <"$latest"
    detail="$state with other inputs" state=outdated
  fi
}

# Prints the table, and fails unless each stage has an acceptable result.
print_status() { # STAGE...
  local name state seconds start detail passed=0 unacceptable=0 verdict=passed
  printf '\n%-13s %7s  %-17s  %s\n' stage minutes started result
  for name; do
    read_result "$name"
    [ "$seconds" = - ] || printf -v seconds %d:%02d $((seconds / 60)) $((seconds % 60))
    printf '%-13s %7s  %-17s  %s\n' "$name" "$seconds" "$start" "$state${detail:+: $detail}"
    case $state in
      passed) passed=$((passed + 1)) ;;
      skipped | shortened) if "$is_release"; then unacceptable=1; else verdict="incomplete"; fi ;;
      *) unacceptable=1 ;;
    esac
  done
  [ "$unacceptable" = 0 ] || verdict=FAILED
  echo "$verdict: $passed of $# stages have passed in full"
  return "$unacceptable"
}

usage() {
  local name
  sed -n '2,/^set /s/^# \{0,1\}//p' ".ci/${0##*/}"
  for name in "${stages[@]}"; do printf '  %-13s %s\n' "$name" "${summaries[$name]}"; done
}

end_run() {
  local status=$?
  exec {lock}>&-
  print_status "${selected[@]}" || [ "$status" != 0 ] || status=1
  exit "$status"
}

gate() { # ARGUMENT...
  local argument name state seconds start detail is_resumed=false only_status=false
  is_release=false selected=()
  for argument; do
    case $argument in
      --resume) is_resumed=true ;;
      --status) only_status=true ;;
      --release) is_release=true ;;
      --list) for name in "${stages[@]}"; do echo "$name ${hosts[$name]}"; done && exit ;;
      --help) usage && exit ;;
      *)
        [[ -n $argument && -n ${hosts[$argument]:-} ]] || { usage >&2 && exit 2; }
        selected+=("$argument")
        ;;
    esac
  done
  [ "${#selected[@]}" -gt 0 ] || selected=("${stages[@]}")
  hash_inputs
  if "$only_status"; then
    print_status "${selected[@]}"
    exit
  fi

  mkdir -p "$store"
  exec {lock}>>"$lock_file"
  flock --wait 0.5 "$lock" || { echo "another run is still in the stage $(<"$lock_file")" >&2 && exit 2; }
  trap end_run EXIT
  # Some programs, such as chaos, exit with 0 after Ctrl-C, and bash would then go on.
  trap 'exit 130' INT
  make --silent setup {lock}>&-
  for name in "${selected[@]}"; do
    read_result "$name"
    if ! "$is_resumed" || [[ $state != passed && $state != shortened ]]; then run_and_store "$name"; fi
  done
  exit
}
