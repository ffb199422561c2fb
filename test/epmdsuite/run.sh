#!/bin/sh
# Runs OTP's own test suite of the port mapper, epmd_SUITE, against a program.
#
#   run.sh EXECUTABLE [CASE...]
#   run.sh --fetch                 only downloads the suite
#
# EXECUTABLE must be named epmd, or be a program that is an epmd when it is
# called by that name. The last line is "epmd_SUITE: N ok, N failed, N skipped";
# the exit status is 0 for 31 ok, 0 failed, 2 skipped (those two need a second
# host), else 1. It takes about five minutes and the TCP ports 2243 and 22430.
# With the names of cases it runs only those, and all must pass.
#
# The suite runs with one change: after it starts epmd, it waits until epmd
# listens. Two starts may exceed the suite's own limit of 1.5 s; a third fails.
#
# Needs ct_run and erlc (Debian: erlang-common-test) and, the first time,
# apt-get with a Debian mirror: the suite is in the source package erlang, of
# 48 MB, which is kept in $FJORD_CACHE (~/.cache/fjord). With $EPMD_SUITE_LOGS
# the logs go to that folder, else they are kept only when a case fails.
set -eu

want="31 ok, 0 failed, 2 skipped"
here=$(cd "$(dirname "$0")" && pwd)
cache=${FJORD_CACHE:-$HOME/.cache/fjord}/epmdsuite
private=22430 # port of the epmd that ct_run's own node uses

fail() {
    echo "epmd_SUITE: $*" >&2
    exit 1
}

# fetch puts epmd_SUITE.erl into the cache. It uses the mirror that this system
# installs from, with lists of its own: no setting of the system is changed.
fetch() {
    [ -s "$cache/epmd_SUITE.erl" ] && return
    mkdir -p "$cache/lists/partial" "$cache/archives/partial"
    . /etc/os-release
    apt-get indextargets --format '$(CREATED_BY) $(REPO_URI) $(RELEASE) $(COMPONENT)' |
        awk -v release="$VERSION_CODENAME" \
            '$1 == "Packages" && $3 == release && $4 == "main" { print "deb-src", $2, $3, $4 }' |
        sort -u >"$cache/sources.list"
    [ -s "$cache/sources.list" ] || fail "no Debian mirror is configured; run apt-get update"
    (
        cd "$cache"
        set -- -qq -o "Dir::Etc::sourcelist=$cache/sources.list" -o Dir::Etc::sourceparts=/dev/null \
            -o "Dir::State::lists=$cache/lists" -o "Dir::Cache=$cache" -o APT::Sandbox::User=root
        apt-get "$@" update
        apt-get "$@" --download-only source erlang
        tar -xJf "$(ls erlang_*.orig.tar.xz | tail -n 1)" --wildcards --strip-components=4 \
            '*/erts/epmd/test/epmd_SUITE.erl'
    ) || fail "cannot fetch the source package erlang"
    [ -s "$cache/epmd_SUITE.erl" ] || fail "the source package has no epmd_SUITE.erl"
}

# clean ends what still runs (by asking on the ports that are ours, as the suite
# does) and removes the work folder.
clean() {
    "$work/bin/epmd" -port 2243 -relaxed_command_check -kill >/dev/null 2>&1 || true
    "$work/bin/epmd" -port "$private" -kill >/dev/null 2>&1 || true
    rm -rf "$work"
}

[ $# -ge 1 ] || fail "usage: run.sh EXECUTABLE [CASE...]"
if [ "$1" = --fetch ]; then
    fetch
    exit
fi
[ -x "$1" ] || fail "$1 is not an executable"
program=$(cd "$(dirname "$1")" && pwd)/$(basename "$1")
shift
if [ $# -gt 0 ]; then
    want="$# ok, 0 failed, "
    set -- -case "$@"
fi
command -v ct_run >/dev/null || fail "ct_run is missing (Debian package erlang-common-test)"
fetch

work=$(mktemp -d)
trap clean EXIT
trap 'exit 1' INT TERM
mkdir "$work/bin" "$work/suite" "$work/logs"
ln -s "$program" "$work/bin/epmd"
sed '/osrun(.*?EPMDARGS/s/)\.$/), ts_install_cth:await_listener(?PORT, Args0)./' \
    "$cache/epmd_SUITE.erl" >"$work/suite/epmd_SUITE.erl"
grep -q await_listener "$work/suite/epmd_SUITE.erl" || fail "cannot find the line of the suite that starts epmd"
erlc -o "$work/suite" "$here/ts_install_cth.erl"

status=0
EPMD_UNDER_TEST=$work/bin ERL_EPMD_PORT=$private ct_run -noshell -pa "$work/suite" \
    -dir "$work/suite" -suite epmd_SUITE "$@" -logdir "${EPMD_SUITE_LOGS:-$work/logs}" \
    >"$work/output" 2>&1 || status=$?
summary=$(sed -n 's/.*TEST COMPLETE, \([0-9]* ok, [0-9]* failed\)\(, \([0-9]* skipped\)\)\{0,1\}.*/\1, \3/p' \
    "$work/output" | tail -n 1)
if [ "$summary" != "$want" ]; then
    tail -n 60 "$work/output" >&2
    grep -A1 'failed on line' "$work/output" >&2 || true
    if [ -z "${EPMD_SUITE_LOGS:-}" ]; then
        kept=$(mktemp -d)
        cp -r "$work/logs" "$kept/"
        echo "epmd_SUITE: logs are in $kept/logs (exit status of ct_run: $status)" >&2
    fi
fi
grep 'slow start of epmd' "$work/output" >&2 || true
slow=$(grep -c 'slow start of epmd' "$work/output" || true)
[ "$slow" -le 2 ] || fail "$slow starts of epmd took more than 1.5 s"
echo "epmd_SUITE: ${summary:-did not complete}"
[ "$summary" = "$want" ]
