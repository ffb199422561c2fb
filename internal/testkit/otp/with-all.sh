#!/usr/bin/env bash
# Runs a command with FJORD_OTP_ROOTS set to the system's Erlang/OTP and the trees of 23, 27 and 29,
# unless that variable already chooses the releases.
set -euo pipefail
if [ -z "${FJORD_OTP_ROOTS:-}" ]; then
  roots=$("$(dirname "$0")/trees.sh" 23 27 29)
  eval "$roots"
  FJORD_OTP_ROOTS="25=$(command -v erl) $FJORD_OTP_ROOTS"
  export FJORD_OTP_ROOTS
fi
exec "$@"
