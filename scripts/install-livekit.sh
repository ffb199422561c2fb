#!/usr/bin/env bash
# Installs LiveKit's server, which tests and benchmarks compare with, unless the file exists.
#
#   scripts/install-livekit.sh FILE
set -euo pipefail
[ ! -x "$1" ] || exit 0
echo "installing livekit-server as $1"
mkdir -p "$(dirname "$1")"
build=$(mktemp -d "$(realpath "$1").XXXXXX")
trap 'rm -rf "$build"' EXIT
GOBIN=$build GOWORK=off GOFLAGS='' CGO_ENABLED=0 go install github.com/livekit/livekit-server/cmd/server@v1.13.5
mv "$build/server" "$1"
