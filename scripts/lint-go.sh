#!/usr/bin/env bash
# Runs golangci-lint on the Go modules. Every linter of .golangci.yml applies to code added
# after release 1528153. Older code is held to go vet, staticcheck, unused and gofmt.
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD version=v2.16.0
tools=${FJORD_CACHE:-$HOME/.cache/fjord}/tools
program=$tools/golangci-lint-$version
# With fewer collections, the linters need a third less CPU time.
export GOGC=400 GOMEMLIMIT=3GiB

if [ ! -x "$program" ]; then
  echo "installing golangci-lint $version into $tools"
  GOBIN=$tools GOWORK=off go install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$version"
  mv "$tools/golangci-lint" "$program"
fi
lint=("$program" run --config "$root/.golangci.yml" --allow-parallel-runners --show-stats=false --max-issues-per-linter=0 --max-same-issues=0)

has_release=yes
if ! git cat-file -e '1528153^{commit}' 2>/dev/null; then
  echo "golangci-lint: only the linters for older code apply, because this clone does not have commit 1528153"
  has_release=no
fi

# module lints the module in the working directory. Its second run reads the cache of the first.
module() {
  local all
  all=$("${lint[@]}" --issues-exit-code=0 --uniq-by-line=false --output.text.path=stdout --output.text.print-issued-lines=false ./...) || return 1
  if grep -E '\((govet|staticcheck|unused|gofmt|typecheck)\)$' <<<"$all"; then return 1; fi
  [ "$has_release" = no ] || "${lint[@]}" --new-from-rev=1528153 ./...
}

# Tests that may be running keep Docker's files and a copy of Ergo in this folder. With a go.mod in it, ./... does not read it.
mkdir -p build
echo "module ignored" >build/go.mod

status=0
module || status=1
for folder in release deploy test/livekit/testdata/gobot; do
  (cd "$folder" && GOWORK=off module) || status=1
done
exit $status
