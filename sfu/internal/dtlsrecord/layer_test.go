package dtlsrecord

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/pion/dtls/v3/pkg/crypto/ciphersuite"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"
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
		records = append(records, client.Seal(nil, protocol.ContentTypeApplicationData, []byte{byte(i)}))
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
	if _, again := l.Stop(); err != nil || again == nil || l.Start(s) == nil || l.Seal(nil, protocol.ContentTypeAlert, nil) != nil {
		t.Fatalf("the layer has not stopped for good: %v", err)
	}
	opens(false, 101)
	l = started(t, s)
	opens(true, 102, 101)
	opens(false, 1, 40, 100, 101)
}

func FuzzOpen(f *testing.F) {
	record := started(f, State{ourKey: 1, nextAt + 7: 1}).Seal(nil, protocol.ContentTypeApplicationData, []byte("x"))
	for n := range record {
		f.Add(record[:n+1])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, ok := started(t, State{}).Open(bytes.Clone(b)); ok {
			t.Error("a record without the key was accepted")
		}
	})
}

func TestRecordsAreThoseOfPion(t *testing.T) {
	var s State
	for i := range nextAt {
		s[i] = byte(i + 1)
	}
	s[nextAt+3], s[nextAt+7] = 1, 9
	l := started(t, s)
	ours, _ := ciphersuite.NewGCM(s[ourKey:ourIV], s[ourIV:theirKey], s[theirKey:theirIV], s[theirIV:nextAt])
	theirs, _ := ciphersuite.NewGCM(s[theirKey:theirIV], s[theirIV:nextAt], s[ourKey:ourIV], s[ourIV:theirKey])
	for i, size := range []int{0, 1, 16, 1160, 9000} {
		payload := bytes.Repeat([]byte{byte(i + 1)}, size)
		kind := []protocol.ContentType{protocol.ContentTypeApplicationData, protocol.ContentTypeAlert}[i%2]
		encrypt := func(gcm *ciphersuite.GCM) []byte {
			h := recordlayer.Header{ContentType: kind, Version: protocol.Version1_2, Epoch: 1, SequenceNumber: 1<<32 + 9 + uint64(i)}
			header, _ := h.Marshal()
			record, err := gcm.Encrypt(&recordlayer.RecordLayer{Header: h}, append(header, payload...))
			if err != nil {
				t.Fatal(err)
			}
			return record
		}
		if got := l.Seal([]byte("before"), kind, payload); string(got) != "before"+string(encrypt(ours)) {
			t.Errorf("the record of %d bytes differs", size)
		}
		if got, ok := l.Open(encrypt(theirs)); !ok || !bytes.Equal(got, payload) {
			t.Errorf("Pion's record of %d bytes does not open", size)
		}
	}
}

func TestTheLastSequenceNumberEndsSending(t *testing.T) {
	var s State
	binary.BigEndian.PutUint64(s[nextAt:], 1<<48-1)
	l := started(t, s)
	if l.Seal(nil, protocol.ContentTypeAlert, nil) == nil || l.Seal(nil, protocol.ContentTypeAlert, nil) != nil {
		t.Error("want one more record, and then none")
	}
}

func TestARecordAllocatesNothing(t *testing.T) {
	l, buffer, payload := started(t, State{nextAt + 7: 1}), make([]byte, 0, 1500), make([]byte, 1160)
	allocations := testing.AllocsPerRun(100, func() {
		if _, ok := l.Open(l.Seal(buffer, protocol.ContentTypeApplicationData, payload)); !ok {
			t.Error("the record does not open")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
