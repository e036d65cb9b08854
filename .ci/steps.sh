# shellcheck shell=bash
# What `run`, `full` and `search` share. Such a script defines a function `steps` that calls `step`, and then calls
# `run_steps "$@"`.
set -euo pipefail
cd "$(dirname "$0")/.."

# A missing client or release then fails its test.
export CI=true

# The steps start thousands of Node processes. With this cache, only the first one compiles a module.
export NODE_COMPILE_CACHE=$PWD/node_modules/.cache/compiled

# The Debian packages of the outside programs that tests use.
gate_packages=(bind9-dnsutils chromium chromium-headless-shell chrony curl etcd-client etcd-server fonts-dejavu-core jq
  ntpsec-ntpdate ntpsec-ntpdig openssl python3-consul python3-etcd3 python3-etcd3gw ffmpeg haproxy knot-dnsutils nginx prometheus zsh)
further_packages=(bubblewrap dnsmasq-base firefox-esr golang-etcd-server-dev golang-go iproute2 squid tini unbound wrk)

# A developer's variables, such as a seed, must not change the tests.
unset_test_variables() {
  local variable
  for variable in SEEDS "${!SYNOD_@}"; do
    if [[ $variable != SYNOD_CHROMIUM ]]; then unset "$variable"; fi
  done
}

chosen=""
failed=""
times=""

# A failure does not stop the later steps, unless the script sets `stop_at_failure`.
is_stopped() { [[ -n $failed && -n ${stop_at_failure:-} ]]; }

# Usage: run_step NAME COMMAND...
run_step() {
  local name=$1 began=$SECONDS result=passed
  shift
  if [[ -n $chosen && " $chosen " != *" $name "* ]]; then return; fi
  if is_stopped; then return; fi
  echo "== $name: $*"
  if ! "$@"; then
    result=FAILED
    failed+=" $name"
  fi
  times+=$(printf '\n%-18s %s in %4d s' "$name" "$result" $((SECONDS - began)))
}

# Usage: run_together FIRST SECOND. Runs two functions that call `step` at the same time. The steps of SECOND have a lower
# priority, and their output appears at the end.
run_together() {
  if is_stopped; then return; fi

  local results
  results=$(mktemp -d)
  # Unlike a background job, a pipeline ends with Ctrl-C. With `lastpipe`, FIRST runs in this shell.
  shopt -s lastpipe
  {
    renice -n 10 -p "$BASHPID" > /dev/null || true
    failed="" times=""
    "$2"
    echo "$failed" > "$results/failed"
    echo "$times" > "$results/times"
  } > "$results/output" 2>&1 | "$1"
  cat "$results/output"
  failed+=$(< "$results/failed")
  times+=$(< "$results/times")
  rm -r "$results"
}

# Runs the named steps, or all, and prints their times. `--list` prints the names instead.
# shellcheck disable=SC2317
run_steps() {
  local names name
  step() { echo "$1"; }
  names=$(steps)
  if [[ ${1:-} == --list ]]; then
    echo "$names"
    return
  fi
  for name in "$@"; do
    if ! grep -qxF -- "$name" <<< "$names"; then
      printf 'There is no step "%s". The steps are:\n%s\n' "$name" "$names" >&2
      exit 2
    fi
  done
  chosen="$*"
  step() { run_step "$@"; }
  steps
  echo "$times"
  if [[ -n $failed ]]; then
    echo "FAILED after $SECONDS s. To repeat: ${SYNOD_SEED:+SYNOD_SEED=$SYNOD_SEED }$0$failed"
    exit 1
  fi
  echo "Passed in $SECONDS s."
}
