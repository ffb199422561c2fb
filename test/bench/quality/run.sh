#!/usr/bin/env bash
# Measures what browsers decode on bad networks, with Fjord and with LiveKit. See README.md.
set -eu
here=$(dirname "$(realpath "$0")")
root=$(realpath "$here/../../..")
cache=${FJORD_CACHE:-$HOME/.cache/fjord}
export CACHE=$cache/bench-quality FJORD=${FJORD:-$root/bin/fjord} LIVEKIT=${LIVEKIT:-$cache/peers/livekit-server}
[ "$(id -u)" = 0 ] || { echo "This benchmark creates network namespaces: run it as root." >&2; exit 2; }
mkdir -p "$CACHE"
if ! cmp -s "$here/package.json" "$CACHE/installed"; then
  cp -f "$here/package.json" "$CACHE/"
  (
    cd "$CACHE"
    npm install --silent --ignore-scripts
    node_modules/.bin/esbuild @fishjam-dev/ts-client --bundle --format=esm --log-level=warning --outfile=fishjam.js
    cp -f package.json installed
  )
fi
if [[ " ${SERVERS:-livekit}" = *" livekit"* ]]; then
  "$root/scripts/install-livekit.sh" "$LIVEKIT"
fi
(cd "$here/link" && CGO_ENABLED=0 go build -trimpath -o "$CACHE/link" .)
# Namespaces of its own: no traffic leaves, no port collides, and no process outlives the run.
# A session of its own at nice -10, because Linux shares the CPU among sessions first (sched(7), "autogroup").
unshare --net --mount --pid --fork --kill-child --mount-proc setsid \
  sh -c '[ ! -w /proc/self/autogroup ] || echo -10 > /proc/self/autogroup; exec node "$@"' - "$here/main.mjs" "$@" &
trap 'kill -9 $!' INT TERM
wait $!
