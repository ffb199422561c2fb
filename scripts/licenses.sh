#!/usr/bin/env bash
# Prints the licenses and notices of all that the server contains, for an image of the Dockerfile.
# It needs only Go and the server's modules. `make release` also checks them, in release/licences.go.
set -euo pipefail
cd "$(dirname "$0")/.."
echo "Fjord contains the work of others, under these terms. Its own are in LICENSE."
echo "The names and numbers of the messages for LiveKit's SDKs are those of github.com/livekit/protocol, Copyright 2023 LiveKit, Inc., under the Apache License, Version 2.0."

# Each line has a folder, and the root of its module. A folder's license may differ from its module's.
folders() {
  GOOS=linux go list -deps -tags nomsgpack -f '{{with .Module}}{{if not .Main}}{{$.Dir}}|{{.Dir}}{{end}}{{end}}' ./cmd/fjord
  for folder in "$(go env GOROOT)" "$PWD"/http/assets/*/; do echo "${folder%/}|${folder%/}"; done
}
folders | while IFS='|' read -r folder root; do
  while [ "${#folder}" -ge "${#root}" ] && [ -n "$folder" ]; do
    echo "$folder"
    folder=${folder%/*}
  done
done | sort -u | tr '\n' '\0' |
  xargs -0 sh -c 'find "$@" -maxdepth 1 -type f \( -iname "*licen[cs]e*" -o -iname "copying*" -o -name "NOTICE*" -o -name "PATENTS*" \) ! -name "*.go"' - | sort |
  {
    modules=$(go env GOMODCACHE) goroot=$(go env GOROOT)
    while read -r file; do
      name=${file#"$modules"/} name=${name#"$PWD"/}
      printf '\n======== %s ========\n\n' "${name/#"$goroot"/Go}"
      cat "$file"
    done
  }
