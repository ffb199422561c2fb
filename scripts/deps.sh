#!/usr/bin/env bash
# Installs what the tests need, and says what for. Quick when nothing is missing. Without root,
# or without Debian's package manager, it lists the missing packages and installs the rest.
#
#   scripts/deps.sh TARGET    for make test, client, lint-web, lint-elixir or site
#   scripts/deps.sh           for everything but make soak
#   scripts/deps.sh soak      for everything
set -euo pipefail
cd "$(dirname "$0")/.."

# targets|reason|Debian's packages|programs that show them on other systems
needs=(
  "test lint-elixir|real Erlang and Elixir nodes|erlang-base erlang-crypto erlang-ssl erlang-os-mon elixir|erl elixir mix"
  "test|machines of their own, in network namespaces|iproute2 nftables dnsmasq-base netcat-openbsd|ip nft dnsmasq nc"
  "test|the client SDKs and our pages in Chromium|chromium|chromium"
  "test|speech|espeak-ng|espeak-ng"
  "|the example that captions a call|pocketsphinx pocketsphinx-en-us|pocketsphinx_continuous"
  "test|cameras and players|ffmpeg|ffmpeg ffprobe"
  "test|the manual's commands|ca-certificates curl jq procps openssl|curl jq ps openssl"
  "|the client SDKs and our pages in Firefox|firefox-esr|firefox-esr"
  "|browsers that verify a test CA's certificates|libnss3-tools|certutil"
  "|the image and the compose files on a Docker engine|docker.io docker-compose iptables|docker docker-compose iptables"
  "|OTP's own test suite of EPMD|erlang-dev erlang-common-test erlang-tools xz-utils|ct_run xz"
  "lint-web|make lint|python3 pyflakes3 mypy|python3 pyflakes3 mypy"
  "|WHIP and RTMP encoders, and a WHEP player|gstreamer1.0-tools gstreamer1.0-plugins-ugly python3-gi gir1.2-gst-plugins-bad-1.0 gstreamer1.0-plugins-base gstreamer1.0-plugins-good gstreamer1.0-plugins-bad gstreamer1.0-nice|gst-inspect-1.0"
  "|nodes behind a load balancer|haproxy|haproxy"
  "|phones|sip-tester baresip|sipp baresip"
  "lint-elixir|the checks of the Mix package|erlang-dialyzer git|dialyzer git"
  "|the manual's backends in Python and Elixir|python3-jwt erlang-jose erlang-jiffy erlang-inets|python3"
  "|make race and make generate|gcc libc6-dev protobuf-compiler|gcc protoc"
  "|file systems that lose power (make soak)|xfsprogs e2fsprogs|mkfs.xfs mkfs.ext4"
  "|fresh Debian systems, and other releases of Erlang (make soak)|debootstrap|debootstrap"
)
# Some programs are in sbin, which the PATH of an unprivileged user may lack.
has() { PATH=$PATH:/usr/sbin:/sbin command -v "$1" >/dev/null; }

# node_runtime installs Node if the PATH has none or an older one, as Debian's is. The Makefile puts it first on the PATH.
node_runtime() {
  local tools=${FJORD_CACHE:-$HOME/.cache/fjord}/tools least=26 found=none
  export PATH=$tools/node-bin:$PATH
  ! command -v node >/dev/null || found=$(node --version)
  if [[ $found =~ ^v([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge $least ] && command -v npm >/dev/null; then
    return
  fi
  if ! command -v micromamba >/dev/null; then
    echo "This needs Node.js $least or later with npm, and the PATH has: $found. Install it from https://nodejs.org/en/download," >&2
    echo "or install micromamba, with which this script gets it from conda-forge." >&2
    exit 1
  fi

  echo "installing Node.js $least (conda-forge) into $tools/node"
  rm -rf "$tools/node" "$tools/node-bin"
  micromamba create -q -y -p "$tools/node" -c conda-forge --override-channels "nodejs=$least" >/dev/null
  # Only these go on the PATH: the environment's openssl would hide that of the system.
  mkdir "$tools/node-bin"
  ln -s "$tools"/node/bin/{node,npm,npx} "$tools/node-bin"
  hash -r
}

# npm_packages installs those of a folder of test/, outside the repository.
npm_packages() {
  local source=test/$1 target=${FJORD_CACHE:-$HOME/.cache/fjord}/$1
  cmp -s "$source/package-lock.json" "$target/installed" && [ -d "$target/node_modules" ] && return
  echo "installing the npm packages of $source into $target"
  mkdir -p "$target"
  cp "$source/package.json" "$source/package-lock.json" "$target/"
  (cd "$target" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
  cp "$source/package-lock.json" "$target/installed"
}

# bucket installs a store that speaks S3, with Go: Debian has none.
bucket() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools
  [ -x "$target/versitygw-1.12.0" ] && return
  echo "installing a store that speaks S3 into $target"
  GOBIN=$target GOWORK=off GOFLAGS='-trimpath -gcflags=all=-dwarf=false' CGO_ENABLED=0 go install github.com/versity/versitygw/cmd/versitygw@v1.12.0
  mv "$target/versitygw" "$target/versitygw-1.12.0"
}

# unpack PACKAGE PURPOSE unpacks a server. Installed as a package, it would serve this machine for good.
unpack() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools/$1 new
  [ -d "$target" ] || [ "$debian" = no ] && return
  echo "unpacking $2 into $target"
  mkdir -p "$(dirname "$target")"
  new=$(mktemp -d "$target.XXXX")
  (
    cd "$new"
    apt-get -q download "$1" >log 2>&1 || { apt-get update -q && apt-get -q download "$1"; } >log 2>&1 || { cat log >&2; exit 1; }
  ) || { rm -r "$new"; [ "$(id -u)" != 0 ]; return; } # only root can update the package lists
  dpkg -x "$new"/*.deb "$new"
  rm "$new"/*.deb "$new/log"
  mv "$new" "$target"
}

# encoder installs an ffmpeg that has the WHIP muxer (8 or later), unless that of the system has it.
encoder() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools/ffmpeg program
  for program in ffmpeg "$target/bin/ffmpeg"; do
    [[ $("$program" -hide_banner -h muxer=whip 2>&1) == *"Muxer whip"* ]] && return
  done
  if ! command -v micromamba >/dev/null; then
    echo "The WHIP tests need ffmpeg 8 or later. Install it, or micromamba, and run make deps again." >&2
    return
  fi
  echo "installing ffmpeg 8 or later (conda-forge) into $target"
  rm -rf "$target"
  micromamba create -q -y -p "$target" -c conda-forge --override-channels 'ffmpeg>=8' >/dev/null
}

# player installs MediaMTX, which the tests use as a WHEP player.
player() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools/mediamtx
  [ -x "$target/bin/mediamtx" ] && return
  if ! command -v micromamba >/dev/null; then
    echo "The WHEP tests need MediaMTX 1.17. Put it on the PATH, or install micromamba and run make deps again." >&2
    return
  fi
  echo "installing MediaMTX (conda-forge) into $target"
  rm -rf "$target"
  micromamba create -q -y -p "$target" -c conda-forge --override-channels 'mediamtx=1.17' >/dev/null
}

# conda DIRECTORY PURPOSE PROGRAMS PACKAGE… installs packages, unless all of the programs are there or on the PATH.
conda() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools/$1 purpose=$2 programs=$3 program lacking=()
  shift 3
  for program in $programs; do
    [ -x "$target/bin/$program" ] || command -v "$program" >/dev/null || lacking+=("$program")
  done
  [ ${#lacking[@]} = 0 ] && return
  if ! command -v micromamba >/dev/null; then
    echo "$purpose need ${lacking[*]}. Put them on the PATH, or install micromamba, with which this script gets them from conda-forge." >&2
    return
  fi
  echo "installing $* (conda-forge) into $target"
  rm -rf "$target"
  micromamba create -q -y -p "$target" -c conda-forge --override-channels "$@" >/dev/null ||
    { echo "$purpose need ${lacking[*]}, but micromamba could not install $*." >&2; exit 1; }
}

# newest_otp installs the newest Erlang/OTP and Elixir of conda-forge, whatever the system has. It looks
# for newer ones once a week, so that CI meets a new release without a change here.
newest_otp() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools/otp-newest action=create
  [ -n "$(find "$target/checked" -mtime -7 2>/dev/null)" ] && return
  if ! command -v micromamba >/dev/null; then
    [ -x "$target/bin/elixir" ] || echo "The tests on the newest Erlang/OTP and Elixir need micromamba. Install it, and run make deps again." >&2
    return 0
  fi
  echo "installing the newest Erlang/OTP and Elixir (conda-forge) into $target"
  if [ -x "$target/bin/elixir" ]; then action=update; else rm -rf "$target"; fi
  # Without the lower bounds, the solver could choose an old Erlang to satisfy Elixir.
  if micromamba "$action" -q -y -p "$target" -c conda-forge --override-channels 'erlang>=29' 'elixir>=1.19' >/dev/null; then
    touch "$target/checked"
  elif [ "$action" = update ]; then
    echo "micromamba could not update $target, so the tests use the releases that it has." >&2
  else
    echo "micromamba could not install the newest Erlang/OTP and Elixir." >&2
    exit 1
  fi
}

# generator installs what writes a Go client from the OpenAPI document, and fetches that client's modules.
generator() {
  local target=${FJORD_CACHE:-$HOME/.cache/fjord}/tools/oapi-codegen-2.9.0
  GOWORK=off go -C test/backends/testdata/go mod download
  [ -x "$target/oapi-codegen" ] && return
  echo "installing oapi-codegen into $target"
  GOBIN=$target GOWORK=off CGO_ENABLED=0 go install github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0
}

# livekit_programs builds a participant with LiveKit's Go SDK. For make soak, it also installs LiveKit's server.
livekit_programs() {
  local cache=${FJORD_CACHE:-$HOME/.cache/fjord}
  GOWORK=off CGO_ENABLED=0 go -C test/livekit/testdata/gobot build -buildvcs=false -o "$cache/tools/gobot" .
  [ "$scope" != soak ] || scripts/install-livekit.sh "$cache/peers/livekit-server"
}

# Tests build the last release inside a network namespace, where Go cannot download its modules.
# It is compiled here, so that no compiler delays the real-time tests.
last_release() {
  local commit source
  commit=$(sed -n 's/^[[:space:]]*Release *= "\([^"]*\)".*/\1/p' internal/testkit/release.go)
  git cat-file -e "$commit" 2>/dev/null || return 0 # a shallow clone or a source archive
  [ ! -x "${FJORD_CACHE:-$HOME/.cache/fjord}/releases/fjord-$commit" ] || return 0

  source=$(mktemp -d)
  git archive "$commit" | tar -x -C "$source"
  GOWORK= CGO_ENABLED=0 go -C "$source" list -deps -export -trimpath -buildvcs=false -tags nomsgpack ./cmd/fjord >/dev/null
  rm -rf "$source"
}

# go_programs installs all that comes from Go modules. Fewer collections save a fifth of the compiler's CPU time.
go_programs() {
  export GOGC=off GOMEMLIMIT=768MiB
  go mod download
  [ "$scope" != test ] || return 0
  bucket
  livekit_programs
  generator
  last_release
}

# OTP's test suite of EPMD runs inside a network namespace too, so it cannot download its own source.
epmd_suite() {
  [ "$debian" = yes ] && has ct_run || return 0
  test/epmdsuite/run.sh --fetch || echo "TestEPMDSuite will fail until make deps has downloaded its source." >&2
}

apt_install() {
  local install=(env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$@")
  "${install[@]}" >"$list" 2>&1 || { apt-get update -q && "${install[@]}"; } >"$list" 2>&1 || { cat "$list" >&2; exit 1; }
}

installed() { [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }

# select_missing fills missing, and says what each group is for.
select_missing() {
  local targets reason packages programs p lacking
  for need in "${needs[@]}"; do
    IFS='|' read -r targets reason packages programs <<<"$need"
    [[ " all soak $targets " = *" $scope "* ]] || continue
    lacking=()
    if [ "$debian" = yes ]; then
      for p in $packages; do installed "$p" || lacking+=("$p"); done
    else
      for p in $programs; do has "$p" || lacking+=("$p"); done
    fi
    [ ${#lacking[@]} = 0 ] && continue
    echo "  for $reason: ${lacking[*]}"
    missing+=("${lacking[@]}")
  done
}

scope=${1:-all}
case $scope in
  all | test | client | lint-web | lint-elixir | site | soak) ;;
  *) echo "usage: scripts/deps.sh [test | client | lint-web | lint-elixir | site | soak]" >&2; exit 2 ;;
esac
[[ $scope = site || $scope = client ]] || scripts/require-go.sh
[ "$scope" = lint-elixir ] || node_runtime
debian=yes
has dpkg-query && has apt-get || debian=no
missing=()
debian_packages=()
list=$(mktemp)
# After a failure, the Go programs are still finished, so that no job outlives this script.
trap 'wait; rm -f "$list"' EXIT
select_missing >"$list"

if [ ${#missing[@]} = 0 ]; then
  :
elif [ "$debian" = no ]; then
  echo "These programs are missing, so the tests that need them will be skipped:" >&2
  cat "$list" >&2
elif [ "$(id -u)" != 0 ]; then
  echo "Some tests will be skipped until root installs their packages: sudo apt-get install ${missing[*]}" >&2
  cat "$list" >&2
else
  echo "installing Debian packages:"
  cat "$list"
  debian_packages=("${missing[@]}")
  installed ca-certificates || apt_install ca-certificates # Go needs them for its modules
fi

# Go compiles while the package managers mostly wait for the network and the disk.
go_job=
if [[ $scope = all || $scope = test || $scope = soak ]]; then
  go_programs &
  go_job=$!
fi
[ ${#debian_packages[@]} = 0 ] || apt_install "${debian_packages[@]}"
[ -n "$go_job" ] || exit 0

npm_packages browser
npm_packages serversdk
[ "$scope" = test ] || { npm_packages backends; npm_packages livekit; }
[ "$scope" = test ] || { unpack kamailio "a SIP server"; unpack kamailio-tls-modules "its TLS module"; unpack prometheus promtool; unpack nginx "a reverse proxy"; unpack caddy "another one"; encoder; player; }
[ "$scope" = test ] || newest_otp
[ "$scope" = test ] || conda helm "The chart's tests" helm 'kubernetes-helm=4.2'
# With ./ the PATH does not count, where Debian's docker-compose 1 may be, which lacks --wait.
[ "$scope" = test ] || conda compose "The tests of the manual's Docker commands" ./docker-compose 'docker-compose>=2.24'
[ "$scope" != soak ] || conda kubernetes "The chart's tests on an API server" "kube-apiserver kube-controller-manager kubectl etcd" \
  'kubernetes-server=1.34' 'kubernetes-client=1.34' 'etcd>=3.4'
[ "$scope" != soak ] || [ "$debian" = no ] || [ "$(id -u)" != 0 ] || internal/testkit/otp/trees.sh >/dev/null
[ "$scope" = test ] || epmd_suite
wait "$go_job"
