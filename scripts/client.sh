#!/usr/bin/env bash
# Builds the browser packages into client/dist and client/react/dist. Needs Node 20 or later.
#
#   scripts/client.sh          build
#   scripts/client.sh embed    also format, and renew the copies that the server serves
#   scripts/client.sh lint     also lint all JavaScript and TypeScript, type-check the call page, and check those copies
#
# The copies are committed, so that the server builds with Go alone.
set -euo pipefail
cd "$(dirname "$0")/../client"
command -v npm >/dev/null || { echo "The browser packages need Node and npm: make deps installs them." >&2; exit 1; }

if ! cmp -s package-lock.json node_modules/installed; then
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error >/dev/null
  cp package-lock.json node_modules/installed
fi
PATH=$PWD/node_modules/.bin:$PATH
embedded=../http/assets/client/fjord.js
qr=../http/assets/qr

# The dashboard's QR encoder stays out of dist, which is published.
bundle_qr() {
  echo 'export { encode } from "uqr";' | esbuild --bundle --minify --format=esm --target=es2022 --log-level=warning \
    --banner:js='// Code generated from the npm package uqr. DO NOT EDIT. MIT License, Copyright (c) Project Nayuki, (c) 2023 Anthony Fu'
}

[ "${1:-}" != embed ] || biome format --write . >/dev/null
node build.mjs

case ${1:-} in
  embed)
    cp dist/fjord.min.mjs "$embedded"
    bundle_qr >"$qr/uqr.js"
    cp node_modules/uqr/LICENSE "$qr/LICENSE"
    ;;
  lint)
    tsc -p page
    (cd .. && biome ci --error-on-warnings --colors=off)
    cmp -s dist/fjord.min.mjs "$embedded" || { echo "${embedded#../} is out of date: run make client" >&2; exit 1; }
    bundle_qr | cmp -s - "$qr/uqr.js" || { echo "${qr#../}/uqr.js is out of date: run make client" >&2; exit 1; }
    ;;
esac
