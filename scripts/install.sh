#!/usr/bin/env bash
# Installs bin/fjord and what goes with it below $DESTDIR$PREFIX (default /usr/local).
set -euo pipefail
cd "$(dirname "$0")/.."
fjord=${FJORD_BIN:-bin/fjord}
prefix=${PREFIX:-/usr/local}
case $prefix in
  "~" | "~/"*) prefix=$HOME${prefix#"~"} ;; # not every shell expands it after PREFIX=
  /*) ;;
  *) prefix=$PWD/$prefix ;;
esac
prefix=${prefix%/}
to=${DESTDIR:-}$prefix
# Only the default and the system's own prefix have their settings in /etc.
settings=$prefix/etc/fjord/fjord.env
if [ -z "${PREFIX:-}" ] || [ "$prefix" = /usr ]; then settings=/etc/fjord/fjord.env; fi
[ -x "$fjord" ] || { echo "install: $fjord is missing: run make build" >&2; exit 1; }

mkdir -p "$to/bin" # macOS has no install -D
install -m 755 "$fjord" "$to/bin/fjord"
# put TARGET installs standard input.
put() { mkdir -p "$(dirname "$1")"; cat >"$1"; chmod 644 "$1"; }
"$fjord" man | put "$to/share/man/man1/fjord.1"
"$fjord" completion bash | put "$to/share/bash-completion/completions/fjord"
"$fjord" completion zsh | put "$to/share/zsh/site-functions/_fjord"
"$fjord" completion fish | put "$to/share/fish/vendor_completions.d/fjord.fish"
echo "installed $("$fjord" version) in $to"
# Without Go on the PATH, as under sudo, make install has not built the program.
if [ -e .git ] && source=$(git describe --tags --always 2>/dev/null) && [[ $("$fjord" version) != *"$source"* ]]; then
  echo "install: warning: that program was not built from this commit, $source. Run make build, and install again." >&2
fi

[ "$(uname)" = Linux ] || exit 0
for unit in fjord fjord-epmd; do
  while IFS= read -r line; do
    case $line in
      */usr/bin/fjord*)
        program=$prefix/bin/fjord
        [[ $program != *" "* ]] || program=\"$program\"
        line=${line%%/usr/bin/fjord*}$program${line#*/usr/bin/fjord}
        ;;
      EnvironmentFile=*) # settings in /etc stay in effect, unless the prefix has others
        [ "$settings" = /etc/fjord/fjord.env ] || line+=$'\n'EnvironmentFile=-$settings
        ;;
    esac
    printf '%s\n' "$line"
  done <"release/systemd/$unit.service" | put "$to/lib/systemd/system/$unit.service"
done
[ -e "${DESTDIR:-}$settings" ] || install -D -m 640 release/systemd/fjord.env "${DESTDIR:-}$settings"
[ "$(id -u)" = 0 ] && [ -z "${DESTDIR:-}" ] || exit 0
if ! getent passwd fjord >/dev/null; then
  if useradd --system --user-group --home-dir /var/lib/fjord --no-create-home --shell /usr/sbin/nologin fjord; then
    chgrp fjord "$settings" # its members may run `fjord check`
  else
    echo "install: the service needs a system user and group fjord; create them yourself" >&2
  fi
fi
if ! getent group fjord-media >/dev/null && ! groupadd --system fjord-media; then
  echo "install: other users can read recordings through the system group fjord-media; create it yourself" >&2
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  loaded=$(systemctl show --value --property=FragmentPath fjord || true)
  if [ -f "$loaded" ] && ! [ "$loaded" -ef "$prefix/lib/systemd/system/fjord.service" ]; then
    echo "install: warning: the service uses $loaded, and not the unit in $prefix. A restart may not run this version." >&2
  elif systemctl --quiet is-active fjord; then
    echo "The service still runs the previous version. To switch: systemctl restart fjord"
    exit 0
  fi
fi
file_flag=
[ "$settings" = /etc/fjord/fjord.env ] || file_flag=" --env-file=$settings"
cat <<END
To run it as a service, with your application's site and your own DNS name:

  fjord init$file_flag --app=https://app.example.com call.example.com
END
case $prefix in
  /usr | /usr/local) ;;
  *) echo "  systemctl link $prefix/lib/systemd/system/fjord.service $prefix/lib/systemd/system/fjord-epmd.service" ;;
esac
echo "  systemctl enable fjord && systemctl restart fjord"
