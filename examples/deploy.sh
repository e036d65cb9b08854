#!/bin/sh
# Records a version under a lock, with curl alone: sh deploy.sh VERSION
# It does not renew the lock, so the work must take less than the ttl. `synod lock` has no such limit.
set -eu
version=${1:?usage: sh deploy.sh VERSION}
url=${SYNOD_URL:-http://127.0.0.1:8787}

# Prints the answer, or the problem on standard error. The token goes through a pipe: other users can read command lines.
call() {
  answer=$(printf 'Authorization: Bearer %s' "${SYNOD_TOKEN:-}" | curl -sS --fail-with-body --max-time 10 -H @- "$@") ||
    { printf '%s\n' "$answer" >&2; return 1; }
  printf '%s\n' "$answer"
}

lock=$(call -H 'Content-Type: application/json' -d '{"ttl":30}' "$url/locks/deploy")
token=$(printf '%s' "$lock" | sed 's/.*"token":\([0-9]*\).*/\1/')
trap 'call -X DELETE "$url/locks/deploy/$token" > /dev/null' EXIT

# Synod refuses this write with 412 if the lock has ended in the meantime.
call -X PUT -H "If-Lock: deploy;$token" --data-raw "$version" "$url/kv/deployed" > /dev/null
printf 'deployed %s\n' "$version"
