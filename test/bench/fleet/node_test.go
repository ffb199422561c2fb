//go:build e2e

package fleet

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const secret = "a-secret-for-this-benchmark-and-for-nothing-else-0123456789-0123456789"

var (
	mode  = env("MODE", "spanning")
	nodes []*node
)

type node struct {
	name, region, ip, host, bin string
	private                     netip.Addr
	tun                         *os.File
	env                         []string
	cmd                         *exec.Cmd
	runs                        atomic.Bool
}

// machine prepares a node without starting it.
func machine(region string, more ...string) *node {
	i := len(nodes) + 1
	n := &node{name: fmt.Sprint(cmp.Or(region, "n"), i), region: region, ip: fmt.Sprintf("10.77.%d.2", i), bin: os.Getenv("FJORD_BIN")}
	n.host, n.private = n.ip+":8080", netip.MustParseAddr(fmt.Sprintf("fd77::%d:2", i))
	n.connectNetwork(i)
	n.env = append([]string{
		"FJ_ROOM_ROUTING=" + mode, "FJ_SECRET_KEY_BASE=" + secret, "FJ_SERVER_API_TOKEN=" + secret, "FJ_JOIN_KEY=join-" + secret,
		"FJ_IP=0.0.0.0", "FJ_HOST=" + n.host, "FJ_CHECK_ORIGIN=false", "FJ_METRICS_IP=0.0.0.0", "FJ_METRICS_ROOM_LABELS=false",
		"FJ_WEBRTC_TURN_IP=" + n.ip, "FJ_WEBRTC_TURN_LISTEN_IP=0.0.0.0", "FJ_WEBRTC_TURN_PORT_RANGE=50000-50000",
		"FJ_DIST_ENABLED=true", "FJ_DIST_MODE=name", "FJ_DIST_NODE_NAME=" + n.full(), "FJ_DIST_STRATEGY_NAME=DNS", "FJ_DIST_QUERY=fleet.test.",
		"FJ_DIST_COOKIE=cookie-" + secret, "FJ_DIST_MIN_PORT=9000", "FJ_DIST_EPMD=embedded", "FJ_RESOURCES_BASE_PATH=" + n.name, "HOME=.",
	}, append(more, strings.Fields(os.Getenv("MORE"))...)...)
	if region != "" {
		n.env = append(n.env, "FJ_REGION="+region)
	}
	nodes = append(nodes, n)
	return n
}

func lan(size int, more ...string) []*node {
	for range size {
		machine("", more...)
	}
	return startAll()
}

// regions starts a node for each word, still without distance.
func regions(names string, more ...string) []*node {
	for r := range strings.FieldsSeq(env("REGIONS", names)) {
		machine(r, more...)
	}
	return startAll()
}

func startAll() []*node {
	for _, n := range nodes {
		n.start()
	}
	settle()
	return nodes
}

func running() (list []*node) {
	for _, n := range nodes {
		if n.runs.Load() {
			list = append(list, n)
		}
	}
	return list
}

// settle waits until all running nodes are members and ready, and their heartbeats have said so.
func settle() {
	all := running()
	for _, n := range all {
		if !within(120, func() bool { return n.metric("fjord_cluster_members") >= float64(len(all)) && n.ready() }) {
			abort("%s does not join: %s", n.name, shell("tail -n 3 %s.log", n.name))
		}
		within(8, func() bool { return n.metric(`fjord_trunks{state="down"}`) == 0 })
	}
	sleep(1.5)
}

func (n *node) full() string { return "fjord@" + n.private.String() }
func (n *node) ready() bool  { return n.call("GET", "/readyz", nil).status == 200 }

// find takes an FJ_HOST, a media address or a node name.
func find(key string) *node {
	for _, n := range nodes {
		if key == n.host || key == n.ip || key == n.full() {
			return n
		}
	}
	return &node{name: "none", region: "none"}
}

func (n *node) command(args ...string) *exec.Cmd {
	c := exec.Command("nsenter", append([]string{"--net=/run/netns/" + n.name, n.bin}, args...)...)
	c.Env = n.env
	return c
}

func (n *node) start() {
	log, err := os.OpenFile(n.name+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	must(err)
	defer log.Close()
	cmd := n.command()
	cmd.Stdout, cmd.Stderr, n.cmd = log, log, cmd
	n.runs.Store(true)
	must(cmd.Start())
	go func() { _ = cmd.Wait(); n.runs.Store(false) }()
}

func (n *node) stop(signal syscall.Signal) {
	_ = n.cmd.Process.Signal(signal)
	within(90, func() bool { return !n.runs.Load() })
}

// sumLines adds the numbers that end the lines with a prefix.
func sumLines(text []byte, prefix string) (sum float64) {
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, prefix) {
			words := strings.Fields(line)
			v, _ := strconv.ParseFloat(words[len(words)-1], 64)
			sum += v
		}
	}
	return sum
}

func (n *node) metric(prefix string) float64 {
	return sumLines(request(n.ip+":9568", "GET", "/metrics", nil).body, prefix)
}

func metrics(prefix string) (list []float64) {
	for _, n := range running() {
		list = append(list, n.metric(prefix))
	}
	return list
}

func total(prefix string) (sum float64) {
	for _, v := range metrics(prefix) {
		sum += v
	}
	return sum
}

func (n *node) cpu() float64 {
	var t unix.Timespec
	_ = unix.ClockGettime(int32(^n.cmd.Process.Pid<<3|2), &t) // the CPU clock of that process
	return float64(t.Nano()) / 1e9
}

// warnings counts the kinds of warning in all logs.
func warnings() string {
	return shell(`cat *.log | grep -v FJ_WEBHOOK_ALLOW | grep -oE '\[(warning|error)\] [^=]*' | sed -E 's/ [a-z_]+$//; s/[0-9]+/N/g' | cut -c1-130 | sort | uniq -c | sort -rn | head -n 8`)
}

type object = map[string]any

type response struct {
	status int // 0: none
	body   []byte
	took   time.Duration
}

var web = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 32, DisableCompression: true}}

func request(host, method, path string, body any) response {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body)
	}
	rq, _ := http.NewRequest(method, "http://"+host+path, bytes.NewReader(text))
	rq.Header.Set("Authorization", "Bearer "+secret)
	rq.Header.Set("Content-Type", "application/json")
	start := time.Now()
	rs, err := web.Do(rq)
	if err != nil {
		return response{0, []byte(err.Error()), time.Since(start)}
	}
	defer rs.Body.Close()
	text, _ = io.ReadAll(rs.Body)
	return response{rs.StatusCode, text, time.Since(start)}
}

func (n *node) call(method, path string, body any) response {
	return request(n.host, method, path, body)
}

func data[T any](a response) T {
	var out struct{ Data T }
	_ = json.Unmarshal(a.body, &out)
	return out.Data
}

type room struct {
	id    string
	owner *node
}

func roomOf(a response) room {
	c := data[struct {
		Room    struct{ ID string }
		Address string `json:"fishjam_address"`
	}](a)
	return room{c.Room.ID, find(c.Address)}
}

// create retries, because the scenario needs the room.
func (n *node) create(options object) room {
	var a response
	if !within(20, func() bool { a = n.call("POST", "/room", options); return a.status == 201 }) {
		abort("POST /room at %s: %d %s", n.name, a.status, a.body)
	}
	return roomOf(a)
}

// own creates a room on this node. Call it before any media flow.
func (n *node) own(options object) room {
	for range 200 {
		r := n.create(options)
		if r.owner == n {
			return r
		}
		defer r.owner.call("DELETE", "/room/"+r.id, nil)
	}
	abort("no room lands on %s", n.name)
	return room{}
}

func (n *node) addPeer(r room) response {
	return n.call("POST", "/room/"+r.id+"/peer", object{"type": "webrtc", "options": object{"enableSimulcast": false}})
}

func tokenOf(a response) string { return data[struct{ Token string }](a).Token }

func joinToken(room, identity string) string {
	encode := base64.RawURLEncoding.EncodeToString
	claims, _ := json.Marshal(object{"room": room, "sub": identity, "iat": time.Now().Unix(), "exp": time.Now().Unix() + 3600, "create": true})
	text := encode([]byte(`{"alg":"HS256","typ":"JWT"}`)) + "." + encode(claims)
	mac := hmac.New(sha256.New, []byte("join-"+secret))
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}

func fill(rooms, peers int) {
	all := running()
	each(rooms, 24, func(i int) {
		r := all[0].create(object{})
		for range peers {
			r.owner.addPeer(r)
		}
	})
}

var hooks tally

// withWebhook is the options of a room whose notifications are counted in hooks.
var withWebhook = sync.OnceValue(func() object {
	l, err := net.Listen("tcp", clientAddress+":9900")
	must(err)
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, rq *http.Request) {
		b, _ := io.ReadAll(rq.Body)
		for kind := range fields(b) {
			hooks.add(cmp.Or(map[int]string{1: "room_crashed", 2: "peer_connected", 3: "peer_disconnected", 4: "peer_crashed", 17: "track_added", 18: "track_removed"}[int(kind)], "other"))
		}
	})}}
	server.Start()
	return object{"webhookUrl": "http://" + clientAddress + ":9900/"}
})
