#!/usr/bin/env bash
# Regenerates the README's screenshots in docs/images. The browser tests take them,
# so this needs Chromium and the npm packages that `make deps` installs.
set -euo pipefail
cd "$(dirname "$0")/.."

shots=$(mktemp -d)
trap 'rm -rf "$shots"' EXIT
tags=nomsgpack,e2e
suite=$(go list -tags $tags ./... | grep '/browser$')

make build
FJORD_BIN=$PWD/bin/fjord FJORD_SHOTS=$shots go test -count=1 -tags $tags -run '^(TestCallLayouts|TestDashboard)$/chromium' "$suite"
mkdir -p docs/images
cp "$shots/call-6-desktop.png" docs/images/call.png
cp "$shots/wide-light.png" docs/images/dashboard.png
