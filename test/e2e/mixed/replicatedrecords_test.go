package mixed

// The records that every node copies, through each kind of absence and through a full disk.

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// replicatedKind is one row of TestReplicatedRecords. A kind that an API creates and lists needs only records.
type replicatedKind struct {
	records *recordAPI
	// write makes a record at a node, and returns the test whether a node has it.
	write func(l recordLab, at *spanlab.Node) func(*spanlab.Node) bool
	// restarts says that write restarts its node, so the kind gets a cluster of its own, with FJ_CLUSTER_SECRET.
	restarts bool
}

// recordAPI has the requests for a kind. In a path or a body, $id is a record's id, and $n a new number.
type recordAPI struct {
	create, list apiRequest
	remove       apiRequest // empty if its records only expire
	idField      string
}

type apiRequest struct{ method, path, body string }

func replicatedKinds() map[string]replicatedKind {
	return map[string]replicatedKind{
		"revocation":   {write: revokeRoom},
		"removed peer": {write: removePeer},
		"signing key":  {write: signWithGeneratedKey, restarts: true},
		"trunk": {records: &recordAPI{
			idField: "id", create: apiRequest{"POST", "/telephony/trunk", `{"direction":"inbound","numbers":["+1555$n"],"allowedAddresses":["0.0.0.0/0"]}`},
			list: apiRequest{"GET", "/telephony/trunk", ""}, remove: apiRequest{"DELETE", "/telephony/trunk/$id", ""},
		}},
		"rule": {records: &recordAPI{
			idField: "id", create: apiRequest{"POST", "/telephony/rule", `{"roomId":"phones","pin":"$n"}`},
			list: apiRequest{"GET", "/telephony/rule", ""}, remove: apiRequest{"DELETE", "/telephony/rule/$id", ""},
		}},
		"ingress": {records: &recordAPI{
			idField: "ingress_id", create: liveKitRequest("Ingress/CreateIngress", `{"room_name":"stage","participant_identity":"obs"}`),
			list: liveKitRequest("Ingress/ListIngress", "{}"), remove: liveKitRequest("Ingress/DeleteIngress", `{"ingress_id":"$id"}`),
		}},
		"egress": {write: runEgress},
	}
}

func liveKitRequest(method, body string) apiRequest {
	return apiRequest{http.MethodPost, "/twirp/livekit." + method, body}
}

// recordLab has machines that serve all kinds, and whose nodes are yet to be started.
type recordLab struct {
	*modeLab
	mode string
}

func newRecordLab(t *testing.T, machines int, mode string) recordLab {
	t.Helper()
	l := recordLab{newModeLab(t, machines), mode}
	for _, n := range l.Nodes {
		maps.Copy(n.Env, map[string]string{
			"FJ_JOIN_KEY": testkit.JoinKey, "FJ_LIVEKIT_KEYS": "key: " + sampleSecret,
			"FJ_COMPONENTS_USED": "sip recording", "FJ_SIP_IP": n.Host.Addr(), "FJ_RTMP_PORT": "1935", "FJ_FFMPEG": "off",
		})
		l.configure(n, mode, l.Nodes...)
	}
	return l
}

// useClusterSecret gives the nodes the TLS over which a generated key travels. It makes each start slow.
func (l recordLab) useClusterSecret() {
	l.secret = rand.Text() + rand.Text()
	for _, n := range l.Nodes {
		l.configure(n, l.mode, l.Nodes...)
	}
}

func (l recordLab) launch(nodes ...*spanlab.Node) {
	l.t.Helper()
	for _, n := range nodes {
		n.Start()
	}
	l.awaitReady(l.running()...)
}

func (l recordLab) do(n *spanlab.Node, r apiRequest, id string) (status int, body string) {
	l.t.Helper()
	api := n.Fjord
	if strings.HasPrefix(r.path, "/twirp/") {
		grants := fmt.Sprintf(`{"iss":"key","exp":%d,"video":{"roomRecord":true,"ingressAdmin":true}}`, time.Now().Unix()+600)
		api = n.As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants))
	}
	values := strings.NewReplacer("$id", id, "$n", fmt.Sprint(time.Now().UnixMicro()%1e9))
	status, body, err := api.Do(r.method, values.Replace(r.path), values.Replace(r.body))
	if err != nil {
		l.t.Fatalf("%s at %s: %v", r.path, n.Name, err)
	}
	return status, body
}

// create returns the id of a new record.
func (l recordLab) create(n *spanlab.Node, api *recordAPI) string {
	l.t.Helper()
	status, body := l.do(n, api.create, "")
	var fields map[string]any
	_ = json.Unmarshal([]byte(body), &fields) // the id is then missing
	if data, wrapped := fields["data"].(map[string]any); wrapped {
		fields = data
	}
	id, _ := fields[api.idField].(string)
	if id == "" {
		l.t.Fatalf("%s at %s: %d %s", api.create.path, n.Name, status, body)
	}
	return id
}

func (l recordLab) list(n *spanlab.Node, api *recordAPI) string {
	l.t.Helper()
	status, body := l.do(n, api.list, "")
	if status != http.StatusOK {
		l.t.Fatalf("%s at %s: %d %s", api.list.path, n.Name, status, body)
	}
	return body
}

func (k replicatedKind) writeAt(l recordLab, at *spanlab.Node) func(*spanlab.Node) bool {
	if k.write != nil {
		return k.write(l, at)
	}
	id := l.create(at, k.records)
	return func(n *spanlab.Node) bool { return strings.Contains(l.list(n, k.records), id) }
}

func (l recordLab) closeReason(n *spanlab.Node, r *pb.PeerMessage_AuthRequest) string {
	_, err := admissionLab{Cluster: l.Cluster, t: l.t, entry: n}.authenticate(n.Address, r)
	return fmt.Sprint(err)
}

// revokeRoom creates the room again, so that only the revocation can refuse the token.
func revokeRoom(l recordLab, at *spanlab.Node) func(*spanlab.Node) bool {
	const class = `{"roomId":"class","persistent":true}`
	at.MustPostRoom(l.t, class)
	token := signed("class", "ana", claims{"create": true}).Token
	time.Sleep(time.Second)
	at.Request(http.MethodDelete, "/room/class", "", nil)
	return func(n *spanlab.Node) bool {
		n.Status(http.MethodPost, "/room", class)
		return strings.Contains(l.closeReason(n, &pb.PeerMessage_AuthRequest{Token: token}), "room not found")
	}
}

func removePeer(l recordLab, at *spanlab.Node) func(*spanlab.Node) bool {
	room := at.MustPostRoom(l.t, "{}").ID
	a := at.AddPeer(room)
	at.Request(http.MethodDelete, "/room/"+room+"/peer/"+a.Peer.ID, "", nil)
	at.Request(http.MethodDelete, "/room/"+room, "", nil)
	return func(n *spanlab.Node) bool {
		return strings.Contains(l.closeReason(n, &pb.PeerMessage_AuthRequest{Token: a.Token, LastPeerId: a.Peer.ID}), "Peer removed")
	}
}

// signWithGeneratedKey runs the node alone for a moment, because only a start adds a key.
func signWithGeneratedKey(l recordLab, at *spanlab.Node) func(*spanlab.Node) bool {
	at.Terminate()
	l.configure(at, standalone)
	at.Start()
	var made struct{ URL string }
	at.Request(http.MethodPost, "/room/"+at.MustPostRoom(l.t, "{}").ID+"/invitation", "", &made)
	_, invitation, _ := strings.Cut(made.URL, "#")
	at.Terminate()
	l.configure(at, l.mode, l.Nodes...)
	at.Start()
	return func(n *spanlab.Node) bool {
		return linkStatus(n, linkedRoom{invitation: invitation}) != http.StatusBadRequest
	}
}

func egressAPI(room string) *recordAPI {
	return &recordAPI{
		idField: "egress_id", list: liveKitRequest("Egress/ListEgress", "{}"),
		create: liveKitRequest("Egress/StartRoomCompositeEgress", `{"room_name":"`+room+`","audio_only":true,"file_outputs":[{"filepath":"$n.ogg"}]}`),
	}
}

func runEgress(l recordLab, at *spanlab.Node) func(*spanlab.Node) bool {
	api := egressAPI(at.MustPostRoom(l.t, "{}").ID)
	id := l.create(at, api)
	if status, body := l.do(at, liveKitRequest("Egress/StopEgress", `{"egress_id":"$id"}`), id); status != http.StatusOK {
		l.t.Fatalf("StopEgress: %d %s", status, body)
	}
	return func(n *spanlab.Node) bool { return strings.Contains(l.list(n, api), id) }
}

// repairDisk returns after the store's next retry. freeDisk would read the metrics for five more seconds.
func repairDisk(n *spanlab.Node) {
	n.Host.Simulated.SetDisk(simnet.DiskSize, nil)
	time.Sleep(2 * time.Second)
}

// absences keep the first node from getting or storing what write does. That node runs afterwards.
func absences() map[string]func(l recordLab, absent *spanlab.Node, write func()) {
	partition := func(cut func(l recordLab, absent *spanlab.Node)) func(recordLab, *spanlab.Node, func()) {
		return func(l recordLab, absent *spanlab.Node, write func()) { // too short to close a connection
			l.launch(l.Nodes...)
			time.Sleep(2 * time.Second) // a copy that is still due from the start would hide a missing one
			cut(l, absent)
			time.Sleep(6 * time.Second)
			write()
			time.Sleep(3 * time.Second)
			absent.Host.Mend()
		}
	}
	return map[string]func(recordLab, *spanlab.Node, func()){
		"a short partition": partition(func(l recordLab, absent *spanlab.Node) { l.Split(absent) }),
		"a one-way partition": partition(func(l recordLab, absent *spanlab.Node) {
			for _, n := range l.Others(absent) {
				absent.DropData(n)
			}
		}),
		"a late start": func(l recordLab, absent *spanlab.Node, write func()) {
			l.launch(l.Others(absent)...)
			write()
			l.launch(absent)
		},
		"a restart": func(l recordLab, absent *spanlab.Node, write func()) {
			l.launch(l.Nodes...)
			absent.Terminate()
			write()
			l.launch(absent)
		},
		"a full disk": func(l recordLab, absent *spanlab.Node, write func()) {
			l.launch(l.Nodes...)
			fillDisk(l.t, absent)
			write()
			repairDisk(absent)
		},
	}
}

// The node that was absent is asked only after it has restarted alone, because many readers fetch what
// their node lacks. So its responses come from its own disk.
func TestReplicatedRecords(t *testing.T) {
	groups := map[string][]string{}
	for name, kind := range replicatedKinds() {
		group := "records"
		if kind.restarts {
			group = name
		}
		groups[group] = append(groups[group], name)
	}
	for name, absence := range absences() {
		for group, kinds := range groups {
			t.Run(group+" after "+name, func(t *testing.T) {
				simlab.Simulate(t, func(t *testing.T) {
					l, has := newRecordLab(t, 3, "spanning"), map[string]func(*spanlab.Node) bool{}
					absent := l.Nodes[0]
					if replicatedKinds()[group].restarts {
						l.useClusterSecret()
					}
					absence(l, absent, func() {
						for _, kind := range slices.Sorted(slices.Values(kinds)) {
							has[kind] = replicatedKinds()[kind].writeAt(l, l.Nodes[1])
						}
					})
					time.Sleep(20 * time.Second) // well below the period of the sets' comparison
					l.stopAll(syscall.SIGKILL)
					l.start(l.mode, absent)
					for kind, at := range has {
						if !at(absent) {
							t.Errorf("the node lacks the %s", kind)
						}
					}
				})
			})
		}
	}
}

// Only the node with the first name looks for lost egresses, and it reads its own copy.
func TestLateNodeEndsALostEgress(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newRecordLab(t, 3, "transparent")
		first := l.Nodes[0]
		l.launch(l.Others(first)...)
		room := l.Nodes[1].MustPostRoom(t, "{}").ID
		api := egressAPI(room)
		l.create(l.Nodes[1], api)
		owner := l.nodeOf(room)
		l.launch(first)
		owner.Kill(t)
		time.Sleep(30 * time.Second) // a list would fetch the record
		if body := l.list(first, api); !strings.Contains(body, "EGRESS_ENDING") {
			t.Error(body)
		}
	})
}

func (l recordLab) wantNotStored(n *spanlab.Node, r apiRequest, id string, cause error) {
	l.t.Helper()
	if status, body := l.do(n, r, id); status != http.StatusServiceUnavailable || !strings.Contains(body, cause.Error()) {
		l.t.Errorf("%s %s: %d %s, want 503 with the cause", r.method, r.path, status, body)
	}
}

func TestChangesOfRecordsOnAFullDisk(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newRecordLab(t, 2, "spanning")
		l.launch(l.Nodes...)
		full := l.Nodes[0]
		for name, kind := range replicatedKinds() {
			api := kind.records
			if api == nil {
				continue
			}
			wantList := func(when, want string) {
				t.Helper()
				for _, n := range l.Nodes {
					if got := l.list(n, api); got != want {
						t.Errorf("%s, %s: %s lists %s, want %s", name, when, n.Name, got, want)
					}
				}
			}
			empty := l.list(full, api)
			id := l.create(full, api)
			before := l.list(full, api)
			full.Host.Simulated.SetDisk(0, syscall.ENOSPC)
			for range 2 {
				l.wantNotStored(full, api.create, "", syscall.ENOSPC)
			}
			if name == "trunk" { // the only kind with an update
				l.wantNotStored(full, apiRequest{http.MethodPut, api.remove.path, api.create.body}, id, syscall.ENOSPC)
			}
			wantList("after the refusals", before)
			repairDisk(full)
			full.Kill(t)
			l.launch(full)
			wantList("after a restart", before)

			full.Host.Simulated.SetDisk(0, syscall.ENOSPC)
			for range 2 {
				l.wantNotStored(full, api.remove, id, syscall.ENOSPC)
			}
			wantList("after the deletion", empty)
			repairDisk(full)
			if status, body := l.do(full, api.remove, id); status != http.StatusNotFound {
				t.Errorf("%s: the retry of the stored deletion gets %d %s", name, status, body)
			}
		}
	})
}

// The disk has space, because a recording is otherwise refused before anything is written.
func TestRefusedEgressIsNotListed(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newRecordLab(t, 1, standalone)
		n := l.Nodes[0]
		l.launch(n)
		api := egressAPI(n.MustPostRoom(t, `{"persistent":true}`).ID)
		empty := l.list(n, api)
		n.Host.Simulated.SetDisk(simnet.DiskSize, syscall.EIO)
		l.wantNotStored(n, apiRequest{http.MethodPost, "/room", `{"persistent":true}`}, "", syscall.EIO)
		l.wantNotStored(n, api.create, "", syscall.EIO)
		if got := l.list(n, api); got != empty {
			t.Error(got)
		}
	})
}

func TestUnreadableRecordsAreReported(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newRecordLab(t, 1, standalone)
		n, trunks, key := l.Nodes[0], replicatedKinds()["trunk"].records, rand.Text()
		n.Env["FJ_SECRET_KEY_BASE"] = key
		l.launch(n)
		id := l.create(n, trunks)
		n.Env["FJ_SECRET_KEY_BASE"] = rand.Text()
		for _, step := range []struct {
			old      string
			readable bool
		}{{"", false}, {key, true}, {"", true}} {
			n.Terminate()
			delete(n.Env, "FJ_SECRET_KEY_BASE_OLD")
			if step.old != "" {
				n.Env["FJ_SECRET_KEY_BASE_OLD"] = step.old
			}
			l.launch(n)
			var view struct {
				Problems []struct{ Severity, Text, Fix string }
			}
			n.Request(http.MethodGet, "/cluster/view", "", &view)
			warns := slices.ContainsFunc(view.Problems, func(p struct{ Severity, Text, Fix string }) bool {
				return p.Severity == "warning" && strings.Contains(p.Text, "sip_trunk: 1") && strings.Contains(p.Fix, "FJ_SECRET_KEY_BASE_OLD")
			})
			if listed := strings.Contains(l.list(n, trunks), id); listed != step.readable || warns == step.readable {
				t.Errorf("%+v: listed: %t; problems: %+v", step, listed, view.Problems)
			}
		}
	})
}
