#!/usr/bin/env bash
# Unit tests under the race detector, against a copy of Ergo in build/ with its
# races fixed (internal/base/actor/racepatch); go.mod stays as it is.
#
#   scripts/race.sh [PACKAGES]
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 GOFLAGS="${GOFLAGS:-} -trimpath -gcflags=all=-dwarf=false" # as in the Makefile
# Workspaces take no -modfile. Tests that run the go command themselves need go.work again.
if [ $# = 0 ]; then
  go run ./internal/testkit/suites race race-clusters
else
  GOWORK=off CGO_ENABLED=1 scripts/with-race-patch.sh go test -race -vet=off -modfile=race.mod -exec 'env GOWORK= CGO_ENABLED=0' -tags nomsgpack -timeout 10m "$@"
fi
