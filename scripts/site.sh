#!/usr/bin/env bash
# Builds the manual as a website in build/site. Needs Node 26 or later.
#
#   scripts/site.sh [--base /PATH/] [--outDir FOLDER]    for a site below that path, or into another folder
set -euo pipefail
cd "$(dirname "$0")/../docs/.vitepress"
command -v npm >/dev/null || { echo "The site needs Node and npm: make deps installs them." >&2; exit 1; }

if ! cmp -s package-lock.json node_modules/installed; then
  npm ci --include=dev --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error >/dev/null
  cp package-lock.json node_modules/installed
fi
node_modules/.bin/vitepress build .. "$@"
