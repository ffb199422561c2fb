package recordings

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const (
	firstPart, secondPart = "part_2027-01-01 12:00:00.000000Z", "part_2027-01-01 12:01:00.000000Z"
	keepTheDisk           = "Keep this node's disk"
)

type unlimitedDisk struct{ machine.System }

func (unlimitedDisk) DiskSpace(string) (free, size uint64) { return 0, 0 }

// stopNode is a node whose requests call the handlers of the other one.
type stopNode struct {
	nodes.Cluster
	service  *Service
	name     string
	other    *stopNode // nil: it is alone
	draining bool
	log      strings.Builder
}

func (n *stopNode) Self() nodes.Run                                    { return nodes.Run{Node: n.name} }
func (*stopNode) Expected() []nodes.Member                             { return nil }
func (*stopNode) Silent() []string                                     { return nil }
func (*stopNode) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

func (n *stopNode) Others() []nodes.Run {
	if n.other == nil {
		return nil
	}
	return []nodes.Run{n.other.Self()}
}

func (n *stopNode) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	return n.other.service.Handlers()[request](ctx, args)
}

func newStopNode(t *testing.T, name string) *stopNode {
	t.Helper()
	n := &stopNode{name: name}
	logger, err := logx.New(logx.Options{Writer: &n.log})
	if err != nil {
		t.Fatal(err)
	}
	group := run.NewGroup(t.Context(), name, logger.Slog("main"))
	n.service = New(t.Context(), Options{
		Config: config.Config{ResourcesBasePath: t.TempDir()}, Logger: logger, Disk: diskspace.Disk{Machine: unlimitedDisk{}}, Nodes: n, Group: group,
		Draining: func() bool { return n.draining }, FlushProgress: func(context.Context) {},
	})
	n.service.Resume()
	t.Cleanup(func() {
		n.service.Uploads.Close(context.Background())
		if err := group.StopAndWait(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

// stopLab has two nodes and a bucket. Node a has the composed file of the first part of a meeting file.
type stopLab struct {
	a, b  *stopNode
	order string
	// respond, if set, replaces the bucket.
	respond http.HandlerFunc

	mu       sync.Mutex
	uploaded []string
}

func newStopLab(t *testing.T) *stopLab {
	t.Helper()
	l := &stopLab{a: newStopNode(t, "a"), b: newStopNode(t, "b")}
	l.a.other, l.b.other = l.b, l.a
	bucket := httptest.NewServer(l)
	t.Cleanup(bucket.Close)
	l.order = fmt.Sprintf(`{"path":"talk.mp4","options":{"credentials":{"endpoint":%q,"bucket":"media","region":"r","accessKeyId":"id","secretAccessKey":"secret"}}}`, bucket.URL)
	samples, _ := filepath.Glob("../../../testdata/formats/meeting-1/*composed.mp4")
	if len(samples) != 1 {
		t.Fatalf("the samples are %q", samples)
	}
	media, err := os.ReadFile(samples[0])
	folder := filepath.Join(l.a.service.Library.Root, recording.KeptFolder, "r", firstPart)
	if err == nil {
		err = os.MkdirAll(folder, 0o755)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, recording.ComposedName), media, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func (l *stopLab) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	if l.respond != nil {
		l.respond(w, r)
		return
	}
	if r.Method == http.MethodHead {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.uploaded = append(l.uploaded, r.Method+" "+r.URL.Path)
}

// stopOutcome says where the first part is after the stop of node a.
type stopOutcome struct{ inBucket, copied, logsError bool }

func (l *stopLab) outcome() stopOutcome {
	l.mu.Lock()
	defer l.mu.Unlock()
	return stopOutcome{
		inBucket: slices.Contains(l.uploaded, "PUT /media/talk.mp4"), copied: l.b.service.Library.HasComposed("r", firstPart),
		logsError: strings.Contains(l.a.log.String(), keepTheDisk),
	}
}

func TestStopSecuresAMeetingFile(t *testing.T) {
	own := []ledger.Part{{Name: firstPart, Node: "a"}}
	continued := []ledger.Part{own[0], {Name: secondPart, Node: "b"}}
	refuse := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }
	for name, c := range map[string]struct {
		parts []ledger.Part
		setup func(*stopLab)
		want  stopOutcome
	}{
		"rooms do not span nodes":            {own, func(*stopLab) {}, stopOutcome{inBucket: true}},
		"the last node of spanning rooms":    {own, func(l *stopLab) { l.a.other, l.a.service.opts.Spans = nil, true }, stopOutcome{inBucket: true}},
		"no bucket":                          {own, func(l *stopLab) { l.order = "{}" }, stopOutcome{}},
		"the bucket refuses":                 {own, func(l *stopLab) { l.respond = refuse }, stopOutcome{logsError: true}},
		"a single server restarts in place":  {own, func(l *stopLab) { l.a.other, l.a.service.opts.Config.RestartInPlace = nil, true }, stopOutcome{}},
		"a cluster's node restarts in place": {own, func(l *stopLab) { l.a.service.opts.Config.RestartInPlace = true }, stopOutcome{inBucket: true}},
		"another node continues":             {continued, func(*stopLab) {}, stopOutcome{copied: true}},
		"that node is draining":              {continued, func(l *stopLab) { l.b.draining = true }, stopOutcome{logsError: true}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newStopLab(t)
			c.setup(l)
			l.a.service.Ledger.Expect("r", "c", c.parts, l.order)
			l.a.service.FlushUploads(t.Context(), Ending{Limit: wait.Timeout})
			if got := l.outcome(); got != c.want {
				t.Errorf("%+v, want %+v\n%s", got, c.want, &l.a.log)
			}
		})
	}
}

// Until a part has reached its destination, only its own node has its other files.
func TestOnlyADeliveredPartMovesWithItsCopy(t *testing.T) {
	for location, want := range map[string]string{"": "a", "s3://media/r/part": "b"} {
		l := newStopLab(t)
		s := l.a.service
		s.Ledger.Expect("r", "c", []ledger.Part{{Name: firstPart, Node: "a", Location: location}, {Name: secondPart, Node: "b"}}, l.order)
		err := s.copyParts(t.Context(), s.Ledger.Manifests("r")[0])
		if got := s.Ledger.Manifests("r")[0].Parts[0].Node; err != nil || got != want {
			t.Errorf("with the location %q, the part is on node %s: %v", location, got, err)
		}
	}
}

// secureMeeting is called directly, because a stop first waits for a successor in real time.
func TestStopBeforeASuccessorHasBegun(t *testing.T) {
	for name, c := range map[string]struct {
		setup func(*stopLab)
		want  stopOutcome
	}{
		"none begins":        {func(*stopLab) {}, stopOutcome{inBucket: true, copied: true}},
		"none takes a copy":  {func(l *stopLab) { l.b.draining = true }, stopOutcome{inBucket: true, logsError: true}},
		"one begins its own": {(*stopLab).continueDuringUpload, stopOutcome{copied: true}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newStopLab(t)
			c.setup(l)
			s := l.a.service
			s.opts.Spans = true
			s.Ledger.Expect("r", "c", []ledger.Part{{Name: firstPart, Node: "a"}}, l.order)
			ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
			defer cancel()
			err := s.secureMeeting(ctx, s.Ledger.Stop()[0])
			if got := l.outcome(); err != nil || got != c.want {
				t.Errorf("%+v, want %+v: %v\n%s", got, c.want, err, &l.a.log)
			}
		})
	}
}

// continueDuringUpload lets no upload finish, so only the node can end it.
func (l *stopLab) continueDuringUpload() {
	l.respond = func(_ http.ResponseWriter, r *http.Request) {
		l.a.service.Ledger.Note("r", "c", []ledger.Part{{Name: secondPart, Node: "b"}})
		<-r.Context().Done()
	}
}

func TestStopDuringTheFinalUploadIsAnError(t *testing.T) {
	l := newStopLab(t)
	s := l.a.service
	s.Ledger.Expect("r", "c", []ledger.Part{{Name: firstPart, Node: "a"}}, l.order)
	u := s.Ledger.Stop()[0]
	u.Delivering = true
	if err := s.secureMeeting(t.Context(), u); err == nil || l.outcome() != (stopOutcome{}) {
		t.Errorf("%+v: %v", l.outcome(), err)
	}
}
