#!/usr/bin/env bash
# go mod tidy for a module whose replacements stand in go.work, which tidy does not read.
set -euo pipefail
cd "$(dirname "$0")/.."
trap 'rm -f tidy.mod tidy.sum' EXIT
{ cat go.mod; echo; grep '^replace ' go.work; } >tidy.mod
cp go.sum tidy.sum
GOWORK=off go mod tidy -modfile=tidy.mod "$@"
go mod edit $(sed -n 's/^replace \([^ ]*\) .*/-dropreplace=\1/p' go.work) tidy.mod
cp tidy.mod go.mod
# Tidy drops the sums of a replaced module, but a build with GOWORK=off needs them.
for module in $(sed -n 's/^replace \([^ ]*\) .*/\1/p' go.work); do
  grep "^$module " go.sum >>tidy.sum
done
LC_ALL=C sort -s -k1,1 tidy.sum >go.sum
