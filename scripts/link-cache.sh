#!/bin/sh
# Usage: go test -toolexec 'scripts/link-cache.sh FOLDER' …
#
# Go caches compiled packages, but links each test program again for every run with -count=1. This
# script keeps the last program of each package in FOLDER, and copies it if the linker is asked for
# the same build ID. The go command derives that ID from all packages, flags and tools of the link.
# With an empty FOLDER, it keeps nothing.
set -eu
folder=$1
shift
[ "${1##*/}" = link ] || exec "$@"

# The go command runs several linkers at a time, and with one thread each needs a seventh less CPU time.
export GOMAXPROCS=1
[ -n "$folder" ] || exec "$@"

output='' id='' previous=''
for argument; do
  [ "$previous" != -o ] || output=$argument
  case $argument in -buildid=*) id=${argument#-buildid=} ;; esac
  previous=$argument
done
[ -n "$output" ] && [ -n "$id" ] && [ -n "${TOOLEXEC_IMPORTPATH:-}" ] || exec "$@"

slot=$folder/$(printf %s "$TOOLEXEC_IMPORTPATH" | tr / +)
kept=$slot/$(printf %s "$id" | tr / +)
cp "$kept" "$output" 2>/dev/null && exit
rm -f "$output"
"$@"

# The rename keeps a concurrent run from copying half a program. If that run deletes the copy, the next one links again.
rm -f "$slot"/* 2>/dev/null || true
{ mkdir -p "$slot" && { ln "$output" "$slot/$$" 2>/dev/null || cp "$output" "$slot/$$"; } && mv "$slot/$$" "$kept"; } || echo "link-cache.sh: cannot keep the program in $slot" >&2
