#!/usr/bin/env bash
# Builds the browser packages into client/dist and client/react/dist. Needs Node 20 or later.
#
#   scripts/client.sh          build
#   scripts/client.sh embed    also format, and renew the copy that the server serves
#   scripts/client.sh lint     also lint all JavaScript and TypeScript, and check that copy
#
# The copy is committed, so that the server builds with Go alone.
set -euo pipefail
cd "$(dirname "$0")/../client"
command -v npm >/dev/null || { echo "The browser packages need Node and npm: make deps installs them." >&2; exit 1; }

if ! cmp -s package-lock.json node_modules/installed; then
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error >/dev/null
  cp package-lock.json node_modules/installed
fi
PATH=$PWD/node_modules/.bin:$PATH
embedded=../http/assets/client/fjord.js

[ "${1:-}" != embed ] || biome format --write . >/dev/null
rm -rf dist react/dist
tsc
tsc -p react
bundle=(esbuild dist/index.js --bundle --minify --target=es2022 --log-level=warning "--banner:js=// Code generated from Fjord's client/src. DO NOT EDIT. Apache-2.0")
"${bundle[@]}" --format=esm --outfile=dist/fjord.min.mjs
"${bundle[@]}" --format=iife --global-name=Fjord --outfile=dist/fjord.min.js

case ${1:-} in
  embed) cp dist/fjord.min.mjs "$embedded" ;;
  lint)
    (cd .. && biome ci --error-on-warnings --colors=off)
    cmp -s dist/fjord.min.mjs "$embedded" || { echo "${embedded#../} is out of date: run make client" >&2; exit 1; }
    ;;
esac
