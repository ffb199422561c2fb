#!/usr/bin/env bash
# Regenerates the screenshots in docs/images. The browser tests take them,
# so this needs Chromium, ffmpeg and the npm packages that `make deps` installs.
set -euo pipefail
cd "$(dirname "$0")/.."

shots=$(mktemp -d)
trap 'rm -rf "$shots"' EXIT
tags=nomsgpack,e2e
suite=$(go list -tags $tags ./... | grep '/browser$')

make build
FJORD_BIN=$PWD/bin/fjord FJORD_SHOTS=$shots go test -count=1 -tags $tags -run '^(TestCallLayouts|TestManualScenes)$|^TestDashboard$/chromium' "$suite"

# keep SHOT NAME reduces a screenshot to 256 colors, which makes its file less than half as large.
keep() {
  ffmpeg -v error -y -i "$shots/$1.png" -vf 'split[a][b];[a]palettegen=reserve_transparent=0[p];[b][p]paletteuse=dither=none' \
    -compression_level 9 "docs/images/$2.png"
}
keep call-6-desktop call
keep wide-light dashboard
for name in invitation host-tools phone recording; do keep "manual-$name" "$name"; done
