package dtlsrecord

import (
	"bytes"
	"testing"

	"github.com/pion/dtls/v3/pkg/protocol"
)

// started has the same key in both directions.
func started(t testing.TB, s State) *Layer {
	t.Helper()
	l := &Layer{}
	if err := l.Start(s); err != nil {
		t.Fatal(err)
	}
	return l
}

func TestReplaysAreRefusedAlsoAfterAMove(t *testing.T) {
	client, l := started(t, State{}), started(t, State{})
	var records [][]byte
	for i := range 200 {
		records = append(records, client.Seal(protocol.ContentTypeApplicationData, []byte{byte(i)}))
	}
	opens := func(want bool, numbers ...int) {
		t.Helper()
		for _, n := range numbers {
			if payload, ok := l.Open(bytes.Clone(records[n])); ok != want || ok && payload[0] != byte(n) {
				t.Errorf("record %d: %v, %v", n, payload, ok)
			}
		}
	}
	records[199][25]++ // a forgery must not advance the window
	opens(false, 199)
	opens(true, 1, 3, 2, 100, 40)
	opens(false, 1, 2, 40, 100)
	s, err := l.Stop()
	if _, again := l.Stop(); err != nil || again == nil || l.Start(s) == nil || l.Seal(protocol.ContentTypeAlert, nil) != nil {
		t.Fatalf("the layer has not stopped for good: %v", err)
	}
	opens(false, 101)
	l = started(t, s)
	opens(true, 102, 101)
	opens(false, 1, 40, 100, 101)
}

func FuzzOpen(f *testing.F) {
	record := started(f, State{ourKey: 1, nextAt + 7: 1}).Seal(protocol.ContentTypeApplicationData, []byte("x"))
	for n := range record {
		f.Add(record[:n+1])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, ok := started(t, State{}).Open(bytes.Clone(b)); ok {
			t.Error("a record without the key was accepted")
		}
	})
}
