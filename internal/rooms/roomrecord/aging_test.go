package roomrecord

import (
	"bytes"
	"maps"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

type lastRecords map[string][]byte

func (d lastRecords) Update(_ room.ID, records map[string][]byte) {
	maps.Copy(d, records)
}

func (d lastRecords) Replace(id room.ID, records map[string][]byte) {
	clear(d)
	d.Update(id, records)
}

func TestIdleRoomForgetsTheNamesOfItsWaitingRoom(t *testing.T) {
	record, clock, disk := &Record{ID: "weekly"}, &Clock{Node: Local}, lastRecords{}
	e := &Edit{Record: record, Clock: clock, Now: time.Unix(1e9, 0)}
	if err := e.Create(room.Config{RoomID: "weekly", Persistent: true}, e.Stamp()); err != nil {
		t.Fatal(err)
	}
	e.commitMeeting(admit.Meeting{Visitors: map[string]admit.Visitor{"v": {Status: "waiting", At: 1, Seen: e.Now.UnixMicro(), Name: "Ana"}}})
	if e.Save(disk); !bytes.Contains(disk[meetingRecord], []byte("Ana")) {
		t.Fatal("the visitor is not stored")
	}
	never := func(*PeerState) bool { return false }
	for range 3 {
		if wake := e.Effects.Wake; !wake.IsZero() {
			e = &Edit{Record: record, Clock: clock, Now: wake}
			e.Tick()
			e.Forget(never, never)
			e.Save(disk)
		}
	}
	if disk[meetingRecord] != nil || !e.Effects.Wake.IsZero() {
		t.Errorf("the disk has %s, and the next tick is at %v", disk[meetingRecord], e.Effects.Wake)
	}
}
