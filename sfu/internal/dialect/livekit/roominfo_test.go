package livekit

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// watchRoomFill returns the bytes that a client gets while 99 others join, one a second, and the last room in them.
func watchRoomFill(t testing.TB, metadata int) (size int, last *lkpb.Room) {
	c := newClient(t, everything())
	c.room(dialect.RoomUpdated{Attributes: map[string]string{lk.MetadataAttribute: strings.Repeat("x", metadata)}})
	for second := range 140 {
		if id := fmt.Sprint("p", second); second < 99 {
			c.room(&dialect.EndpointAdded{Endpoint: other(id, lk.NewParticipantSID(id))})
		}
		c.Session.Pass(time.Second)
	}

	for _, r := range c.got {
		size += proto.Size(r)
		if update := r.GetRoomUpdate(); update != nil {
			last = update.Room
		}
	}
	return size, last
}

func TestLargeRoomMetadataLeaveBandwidthForMedia(t *testing.T) {
	size, last := watchRoomFill(t, lk.MaxRoomMetadata)
	if size > 6*lk.MaxRoomMetadata || last.GetNumParticipants() != 100 || len(last.GetMetadata()) != lk.MaxRoomMetadata {
		t.Errorf("after %d bytes, the client knows %d participants and %d bytes of metadata", size, last.GetNumParticipants(), len(last.GetMetadata()))
	}
}

func BenchmarkClientInARoomOf100(b *testing.B) {
	for _, kib := range []int{0, 64, 512} {
		b.Run(fmt.Sprint(kib, "KiB"), func(b *testing.B) {
			size := 0
			for b.Loop() {
				size, _ = watchRoomFill(b, kib<<10)
			}
			b.ReportMetric(float64(size)/1e6, "MB")
		})
	}
}
