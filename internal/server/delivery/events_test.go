package delivery

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

type noOtherNodes struct{ nodes.Cluster }

func (noOtherNodes) Expected() []nodes.Member                             { return nil }
func (noOtherNodes) Silent() []string                                     { return nil }
func (noOtherNodes) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

// openSample opens a copy of a sample's state file, and keeps its events however old they are.
func openSample(t *testing.T, sample string) (*statestore.Store, *eventlog.Log) {
	t.Helper()
	folder := t.TempDir()
	if err := os.CopyFS(filepath.Join(folder, statestore.Folder), os.DirFS(sample)); err != nil {
		t.Fatal(err)
	}
	store, err := statestore.Open(statestore.Options{Base: folder, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close(context.Background()) })
	log, err := eventlog.Open(eventlog.Options{Store: store, Retention: math.MaxInt64})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close(context.Background()) })
	return store, log
}

// The sample is the backup of a node whose backend was down. One peer has left and one is connected.
// The cursor is from after the first event. A whole server would let the events expire.
func TestFormatEvents1(t *testing.T) {
	const sample = "../../../testdata/formats/events-1"
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	read := func(name string) []byte {
		data, err := os.ReadFile(filepath.Join(sample, name))
		check(err)
		return data
	}
	store, log := openSample(t, sample)

	var want struct {
		Data struct{ Events []json.RawMessage }
	}
	check(json.Unmarshal(read("events.json"), &want))
	cursor, err := eventcluster.ParseCursor(strings.TrimSpace(string(read("cursor.txt"))))
	check(err)
	records := eventcluster.Replay{Log: log, Cluster: noOtherNodes{}}.Read(t.Context(), cursor, "", 100).Records
	if len(records) != len(want.Data.Events)-1 || !log.Crashed() {
		t.Fatalf("%d events; crashed: %t", len(records), log.Crashed())
	}
	for i, r := range records {
		body, _ := notification.JSON(r)
		_, isReport := notification.ReportOf(r)                            // its topic was not enabled
		body = bytes.Replace(body, []byte(`"peerType":"webrtc",`), nil, 1) // the sample's release omits it
		if string(body) != string(want.Data.Events[i+1]) || log.Pending(r.Position) == isReport {
			t.Errorf("%s; pending: %t", body, log.Pending(r.Position))
		}
	}
	open, err := callreport.New(callreport.Options{Store: store}).ReadInterrupted()
	check(err)
	if ben := open.Reports["CSI47RWY4Y2COHRSTM7EI2XJPO"]; ben.Connection.Identity != "ben" || ben.Webhook == "" || !open.Alive.After(ben.Connection.JoinedAt) {
		t.Errorf("%+v", open)
	}
}

// The sample is from a spanning node that stopped in a network partition, while two peers were connected.
func TestFormatEvents2(t *testing.T) {
	const id = "783a1fe6-3bf8-4871-8bc3-48a80d566aba"
	_, log := openSample(t, "../../../testdata/formats/events-2")
	p := &previousRun{opts: &Options{Spans: true}, events: &events{log: log}, rooms: notification.Unfinished{}, translated: httpapi.LiveKitUnfinished{}}
	if log.Crashed() || !p.mayHaveLeftRooms() {
		t.Fatalf("crashed: %t; note: %q", log.Crashed(), log.StopNote())
	}
	p.load(map[string]bool{id: true})
	for _, peer := range []string{"21e1473f-d597-498d-88b4-1bcbaad42c54", "039a68cf-1899-46d5-ab4f-09938931de1c"} {
		if open := p.rooms[id]; open == nil || !open.Connected(peer) {
			t.Errorf("the next start would not close the connection of %s", peer)
		}
	}
}
