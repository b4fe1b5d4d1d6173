#!/bin/sh
# This script uses an installed command as a CI job does. It checks what a package manager's link or
# shim can break. Run it under `tsctl run`, in a temporary folder.
#
#   job.sh COMMAND CHECK...   runs these functions with the absolute path COMMAND
set -eu
tsctl=$1
shift

# expect PATTERN COMMAND... fails unless the command succeeds and prints a matching line.
expect() {
  pattern=$1
  shift
  output=$("$@")
  echo "$output" | grep -q -- "$pattern" && return
  echo "expected $pattern, but $* printed: $output" >&2
  exit 1
}

keys() {
  echo hello | expect '^OK$' "$tsctl" put greeting
  expect '^hello$' "$tsctl" get greeting
  expect '^PUT$' "$tsctl" watch greeting --rev 1 --count 1 --timeout 60s
  expect '^| .* | started | ' "$tsctl" member list --write-out=table
}

link() {
  ln -s "$tsctl" etcdctl
  expect '^ *etcdctl ' ./etcdctl --help
  expect '^OK$' ./etcdctl put linked yes
}

# The lease outlasts this check, so only tsctl can release the lock. It also does so if the signal
# is lost and the command ends, which the file `finished` reveals.
signal() {
  mkfifo started
  "$tsctl" lock job --ttl 600 -- sh -c 'echo; sleep 60 && touch finished' >started &
  read -r _ <started
  expect '^1$' "$tsctl" get job/ --prefix --count-only --write-out=simple
  kill -TERM $!
  wait $! || true
  if [ -e finished ]; then echo 'SIGTERM did not reach tsctl' >&2 && exit 1; fi
  expect '^0$' "$tsctl" get job/ --prefix --count-only --write-out=simple
}

for check; do
  "$check"
  echo "ok: $check"
done
