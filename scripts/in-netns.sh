#!/bin/sh
# Runs a command in a new network namespace that has only a loopback interface (needs root).
# Test suites that run side by side use it, so that they cannot take each other's ports.
exec unshare --net sh -c 'ip link set lo up && exec "$@"' sh "$@"
