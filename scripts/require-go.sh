#!/usr/bin/env bash
# Says which Go the build needs, if the program $1 (go) is missing or older than go.mod allows.
# Go 1.21 and later download that release by themselves, unless GOTOOLCHAIN forbids it.
set -uo pipefail
cd "$(dirname "$0")/.."
go=${1:-go}
needed=$(sed -n 's/^go \([0-9]*\.[0-9]*\).*/\1/p' go.mod)

found=none
if command -v "$go" >/dev/null; then
  # In this folder, go reports the release that it switches to. If that fails, it still knows its own.
  found=$("$go" env GOVERSION || GOTOOLCHAIN=local "$go" -C / env GOVERSION 2>/dev/null)
fi

if [[ $found =~ go1\.([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge "${needed#1.}" ]; then
  exit 0
fi
echo "Fjord needs Go $needed or later, and the PATH has: ${found:-an older one}. Install it from https://go.dev/dl/." >&2
exit 1
