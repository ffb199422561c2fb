#!/usr/bin/env bash
# Runs a command in the root of the repository while race.mod and race.sum exist. They select the
# copy of Ergo that internal/base/actor/racepatch makes.
set -euo pipefail
cd "$(dirname "$0")/.."
trap 'rm -f race.mod race.sum' EXIT
GOWORK='' CGO_ENABLED=0 go run ./internal/base/actor/racepatch >&2
"$@"
