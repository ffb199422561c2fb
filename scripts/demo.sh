#!/usr/bin/env bash
# Two Fjord nodes on this machine form a cluster and share two rooms, and one of
# the rooms has a test picture to look at; all stay up until Ctrl-C. Run it with
# `make demo`. It must work with what macOS has: bash 3.2 and BSD tools.
set -uo pipefail
cd "$(dirname "$0")/.."
fjord=${FJORD_BIN:-bin/fjord}
testpicture=${FJORD_TESTPICTURE_BIN:-bin/testpicture}

token="authorization: Bearer development"
tmp=${TMPDIR:-/tmp}
work=$(mktemp -d)
log=$(mktemp -d "${tmp%/}/fjord-demo.XXXXXX") # stays, so that a failure can be looked up
pids=() # of the nodes
guest=  # pid of the test picture, which ends with its room

finish() {
  trap - EXIT INT TERM HUP
  # The test pattern stops before the nodes, or it would log a lost connection.
  [ -z "$guest" ] || { kill "$guest" 2>/dev/null && wait "$guest"; } || true
  [ ${#pids[@]} -eq 0 ] || kill "${pids[@]}" 2>/dev/null
  wait
  rm -rf "$work"
  rmdir "$log" 2>/dev/null # if no node has started
  exit "$1"
}
trap 'finish 0' INT TERM HUP
trap 'finish 1' EXIT

die() { echo "demo: $*" >&2; exit 1; }

# port_free PORT VARIABLE
port_free() {
  if (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; then
    die "something already listens on port $1 (the demo's $2); stop it and try again: lsof -i :$1"
  fi
}

# show NAME PATTERN prints the matching lines of a node's log, with its name.
show() {
  grep -E "$2" "$log/$1.log" | sed "s/^/$1 | /"
}

# node NAME VARIABLE=VALUE... starts a node in the background. Job control gives it a process
# group of its own, so that a terminal's Ctrl-C reaches it once, through finish.
node() {
  local name=$1
  shift
  set -m
  env FJ_DIST_ENABLED=true FJ_DIST_EPMD=embedded \
    "FJ_DIST_NODE_NAME=$name@localhost" "FJ_RESOURCES_BASE_PATH=$work/$name-resources" "$@" \
    "$fjord" </dev/null >"$log/$name.log" 2>&1 &
  set +m
  pids+=($!)
}

check_nodes() {
  local pid number=0
  for pid in "${pids[@]}"; do
    number=$((number + 1))
    kill -0 "$pid" 2>/dev/null && continue

    show "f$number" . | tail -n 20 >&2
    die "f$number has ended; its last lines above say why, and $log/f$number.log has the rest"
  done
}

# await SECONDS WHAT COMMAND... polls until the command succeeds or a node has ended.
await() {
  local tries=$(($1 * 10)) what=$2
  shift 2
  until "$@" >/dev/null 2>&1; do
    check_nodes
    [ $((tries -= 1)) -gt 0 ] || die "$what: not within the time allowed; the logs are in $log"
    sleep 0.1
  done
}

# room shows the manual's command and its answer, and notes where the room is.
room() {
  local answer
  echo
  echo '$ curl -X POST -H "authorization: Bearer development" http://localhost:4002/room'
  answer=$(curl -sS -X POST -H "$token" http://localhost:4002/room) || die "the request failed"
  echo "$answer"
  echo "$answer" | sed 's/.*"fishjam_address":"\([^"]*\)".*"id":"\([^"]*\)".*/\1 \2/' >>"$work/rooms"
}

# call brings the test picture into the first room and shows a link to it.
call() {
  local address room link bold= plain=
  read -r address room <"$work/rooms"
  set -m
  "$testpicture" -api "http://$address" "$room" </dev/null >"$work/testpicture" &
  set +m
  guest=$!
  await 10 "the test picture is in its room" grep -q "is in room $room" "$work/testpicture"
  link=$(curl -sS -X POST -H "$token" -d host=true "http://$address/room/$room/invitation" | grep -o 'http://[^"]*') || die "no link to the call"
  [ ! -t 1 ] || bold=$'\e[1m' plain=$'\e[0m'
  echo '"Record" on the call page records the call. Download the file before Ctrl-C, which deletes the recordings.'
  echo "In Firefox, first set media.peerconnection.ice.loopback to true in about:config."
  printf '\nOpen this link in a browser. It is a call with a test pattern in it:\n\n  %s\n' "$bold$link$plain"
}

command -v curl >/dev/null || die "curl is missing: install it"
[ -x "$fjord" ] || die "$fjord is missing: run make build"
[ -x "$testpicture" ] || die "$testpicture is missing: run make demo"
port_free 4001 "FJ_PORT of f1"
port_free 4002 "FJ_PORT of f2"
port_free 9568 "FJ_METRICS_PORT of f1"
port_free 9468 "FJ_METRICS_PORT of f2"

# Both get the same list: a node's own name in it does no harm.
node f1 FJ_HOST=localhost:4001 FJ_PORT=4001 FJ_METRICS_PORT=9568 FJ_DIST_NODES=f1@localhost
await 10 "f1 answers" curl -sf http://localhost:4001/livez
node f2 FJ_HOST=localhost:4002 FJ_PORT=4002 FJ_METRICS_PORT=9468 FJ_DIST_NODES=f1@localhost
await 10 "f2 answers" curl -sf http://localhost:4002/livez
await 10 "f2 connects to f1" grep -q 'connected to :f1@localhost' "$log/f2.log"
await 10 "f1 accepts f2" grep -q 'accepted connection from :f2@localhost' "$log/f1.log"

echo "The nodes f1 and f2 log to $log/f1.log and $log/f2.log"
echo
show f2 '\[(warning|error)\]|connected to :f1@localhost'
show f1 '\[(warning|error)\]|accepted connection from :f2@localhost'
echo
echo "The nodes are a cluster. Two rooms, both asked of f2:"
room
room
echo
[ "$(cut -d' ' -f1 "$work/rooms" | sort -u | wc -l)" -eq 2 ] || die "both rooms are on one node"

cat <<'EOF'
One room is on localhost:4001 and one on localhost:4002: each went to the node with the lowest load.
Both nodes stay up until Ctrl-C. In another terminal, try:

  curl -H "authorization: Bearer development" http://localhost:4001/room                 # the rooms on f1
  curl -X DELETE -H "authorization: Bearer development" http://localhost:4001/room/ID    # delete one
  curl -H "authorization: Bearer development" http://localhost:4002/health               # nodesInCluster is 2
  bin/fjord names                                                                       # what epmd -names prints

or open http://localhost:4001/dashboard in a browser (the token is development), create rooms and add peers to them,

or join with a real Erlang shell:

  erl -sname me@localhost -setcookie fishjam_cookie
  1> net_adm:ping('f2@localhost').
  2> nodes().
  3> erpc:call('f1@localhost', 'Elixir.Fishjam.RoomService', get_resource_usage, []).

EOF
call
while check_nodes; do sleep 0.5; done
