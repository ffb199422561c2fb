#!/usr/bin/env bash
# Fails on a term that scripts/words lists: anywhere in the docs and in user-facing strings, and
# in comments that were added after release 1528153.
set -euo pipefail
cd "$(dirname "$0")/.."

all=$(scripts/words .)
summary=${all##*$'\n'}
if [[ $summary != *"(docs 0, strings 0,"* ]]; then
  count=$(sed -nE 's/.*docs ([0-9]+), strings ([0-9]+),.*/\1 + \2/p' <<<"$summary")
  head -n $((2 * (${count:-0}))) <<<"$all" # two lines each, before those of comments
  echo "$summary"
  exit 1
fi
if ! git cat-file -e '1528153^{commit}' 2>/dev/null; then
  echo "words: comments are not checked, because this clone does not have commit 1528153"
  exit 0
fi
added=$(scripts/words . 1528153)
[[ $added == "0 added lines "* ]] || { echo "$added"; exit 1; }
