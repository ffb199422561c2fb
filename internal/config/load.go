package config

import (
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	productionPort  = 8080
	developmentPort = 5002

	developmentToken Secret = "development"

	defaultCookie Secret = "fishjam_cookie"

	// secretKeyBytes is how many random bytes a generated FJ_SECRET_KEY_BASE has.
	secretKeyBytes = 48
)

// Load reads the configuration: a flag beats an FJ_ variable, which beats its
// JF_ ancestor, which beats the image's default and then Fjord's.
// args are flags without the program's name.
// The error is flag.ErrHelp when a flag asked for help, else Problems.
// The notes are to be logged once there is a logger; they are complete only
// when there is no error.
func Load(sys System, args []string) (Config, []Note, error) {
	r := &reader{sys: sys.withDefaults(), flags: map[string]string{}, seen: map[string]value{}}
	if err := r.parseFlags(args); err != nil {
		return Config{}, nil, err
	}
	r.c = r.defaults()
	table := Variables()
	r.readAll(slices.DeleteFunc(slices.Clone(table), func(v Variable) bool { return !isClusterVariable(v) }))
	r.applyPreset(table)
	r.readAll(slices.DeleteFunc(slices.Clone(table), isClusterVariable))
	for _, finish := range []func(*reader){
		finishPort, finishResources, finishHTTPS, finishDomain, finishListen, finishMedia, finishRedirect, finishSecrets, finishTLS,
		finishComponents, finishS3, finishWebRTC, finishPreset, finishDist, finishRouting, finishOldSecrets, finishJellyfish, noteUnknown,
		refuseExampleSecrets, refuseOpenGossip, refuseUnsharedKey, refusePublicDevelopment,
	} {
		finish(r)
	}
	if len(r.problems) > 0 {
		return Config{}, r.notes, r.sorted(table)
	}
	r.c.sources = map[string]string{}
	for name, v := range r.seen {
		r.c.sources[name] = v.name
	}
	return r.c, r.notes, nil
}

func (r *reader) defaults() Config {
	return Config{
		IP:             netip.AddrFrom4([4]byte{127, 0, 0, 1}),
		MaxTranscoders: 4, MinFreeDisk: 1024, SIPPort: 5060, SIP: SIP{FirstPort: 21000, LastPort: 21101}, ResourcesBasePath: r.expandPath(resourcesName),
		MetricsIP:         netip.AddrFrom4([4]byte{127, 0, 0, 1}),
		MetricsPort:       9568,
		LogLevel:          "info",
		GitCommit:         "dev",
		MetricsRoomLabels: true,
		EventRetention:    48 * time.Hour,
		EventLogSize:      256,
		WebhookRetryTime:  24 * time.Hour,
		ReportMemory:      64,
		RestartInPlace:    true,
		derived:           map[string]string{},
		RoomRouting:       RoutingOff,
		RoomPlacement:     PlacementReserved,
		WebRTC:            defaultWebRTC(),
		Dist:              defaultDist(),
	}
}

// developing reports whether the server is in development mode.
func (r *reader) developing() bool { return !r.set("FJ_SERVER_API_TOKEN") && !r.set("FJ_DOMAIN") }

func finishPort(r *reader) {
	switch {
	case r.set("FJ_PORT"):
	case r.developing():
		r.c.Port = developmentPort
	case r.set("FJ_DOMAIN") && r.c.HTTPS != HTTPSProxy:
		r.c.Port, r.c.derived["FJ_PORT"] = httpsPort, "FJ_DOMAIN"
	default:
		r.c.Port = productionPort
	}
}

// finishListen decides about development mode, and what follows from it.
func finishListen(r *reader) {
	if r.developing() {
		r.c.Development = true
		r.c.ServerAPIToken = developmentToken
		if !r.c.IP.IsLoopback() {
			r.problem("FJ_SERVER_API_TOKEN",
				"environment variable FJ_SERVER_API_TOKEN is missing.\nFJ_SERVER_API_TOKEN is used for HTTP requests and\nserver WebSocket authorization.",
				"set FJ_SERVER_API_TOKEN (or FJ_SERVER_API_TOKEN_FILE) to a secret of your own; without one Fjord listens on loopback addresses only, and FJ_IP is %s", r.c.IP)
		}
	}
	if !r.set("FJ_REQUIRE_SIGNED_URLS") {
		r.c.RequireSignedURLs = !r.c.Trial() // where anyone can have a URL signed
	}
	if r.c.Host == "" {
		r.c.Host = net.JoinHostPort(r.c.IP.String(), strconv.Itoa(r.c.Port))
	}
}

// finishSecrets makes a key for peer tokens when none is set.
func finishSecrets(r *reader) {
	if r.set("FJ_SECRET_KEY_BASE") {
		return
	}
	key := make([]byte, secretKeyBytes)
	if err := r.sys.Random(key); err != nil {
		r.problem("FJ_SECRET_KEY_BASE", fmt.Sprintf("No random key can be made: %v.", err), "set FJ_SECRET_KEY_BASE")
		return
	}
	r.c.SecretKeyBase = Secret(base64.StdEncoding.EncodeToString(key))
}

// noteUnknown warns of FJ_ names that nobody reads: most are misspelt.
func noteUnknown(r *reader) {
	known := map[string]bool{}
	for _, v := range Variables() {
		known[v.Name] = true
	}
	var unknown []string
	for _, entry := range r.sys.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		if plain, marked := strings.CutPrefix(name, byteOrderMark); marked && known[plain] {
			r.refuse(plain, "Its name begins with a byte-order mark, so it is not read.", "save the file that it comes from as UTF-8 without one")
		}
		if strings.HasPrefix(name, "FJ_") && !known[name] {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	r.c.unknown = unknown
	for _, name := range unknown {
		r.note(slog.LevelWarn, name, name+" is not a variable of Fjord and is ignored; see the list: fjord config")
	}
	if _, ok := r.sys.LookupEnv("JF_OUTPUT_BASE_PATH"); ok {
		r.note(slog.LevelWarn, "JF_OUTPUT_BASE_PATH", "JF_OUTPUT_BASE_PATH is no longer read; FJ_RESOURCES_BASE_PATH has taken its place")
	}
}

// sorted puts problems in the order of the table.
func (r *reader) sorted(table []Variable) Problems {
	index := map[string]int{"flags": -1}
	for i, v := range table {
		index[v.Name], index["--"+v.Flag()] = i, i
		if v.Ancestor != "" {
			index[v.Ancestor] = i
		}
	}
	slices.SortStableFunc(r.problems, func(a, b Problem) int { return index[a.Variable] - index[b.Variable] })
	return Problems(r.problems)
}
