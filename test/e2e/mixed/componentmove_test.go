package mixed

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// noiseListener tells the position in a file of noise, in which no two packets are equal.
type noiseListener struct {
	mu       sync.Mutex
	packets  []string
	repeated []int // indexes into packets
	tracks   int
}

func (l *noiseListener) take(_ string, track *webrtc.TrackRemote) {
	l.mu.Lock()
	l.tracks++
	l.mu.Unlock()
	for {
		p, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		l.mu.Lock()
		if i := slices.Index(l.packets, string(p.Payload)); i >= 0 {
			l.repeated = append(l.repeated, i)
		} else if len(p.Payload) > 0 {
			l.packets = append(l.packets, string(p.Payload))
		}
		l.mu.Unlock()
	}
}

// hearsMore waits for a second of new audio.
func (l *noiseListener) hearsMore(t *testing.T) (repeated []int, tracks int) {
	t.Helper()
	want := 0
	testkit.Within(t, spanlab.Limit, "the file continues", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		if want == 0 {
			want = len(l.packets) + 50
		}
		repeated, tracks = slices.Clone(l.repeated), l.tracks
		return len(l.packets) >= want
	})
	return repeated, tracks
}

// A file keeps its id, its track and its position through a drain, a stop and a kill.
func TestComponentOutlastsItsNodes(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		resources := resourcesWithNoise(t)
		c := spanlab.StartN(t, 4, map[string]string{"FJ_COMPONENTS_USED": "file", "FJ_RESOURCES_BASE_PATH": resources})
		ears := newAudience(t, c)
		room, _, last, _ := c.Room(ears.config())
		var file struct{ ID string }
		last.Request(http.MethodPost, "/room/"+room+"/component", `{"type":"file","options":{"filePath":"noise.ogg"}}`, &file)
		var listener noiseListener
		if _, err := c.Connect(last.Address, last.AddPeer(room), func(o *sfupeer.Options) { o.Take = listener.take }); err != nil {
			t.Fatal(err)
		}
		listener.hearsMore(t)
		last.Request(http.MethodPost, "/cluster/nodes/"+last.Name+"/cordon", "", nil) // so that it takes the room last
		others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *spanlab.Node) bool { return n == last })
		host := func() *spanlab.Node {
			t.Helper()
			i := -1
			testkit.Within(t, spanlab.Limit, "another node runs the file", func() bool {
				i = slices.IndexFunc(others, func(n *spanlab.Node) bool { return len(n.Matches(`Added component "`+file.ID)) > 0 })
				return i >= 0
			})
			n := others[i]
			others = slices.Delete(others, i, i+1)
			return n
		}

		host().BeginMoves()
		next := host()
		listener.hearsMore(t)
		next.Terminate()
		if repeated, _ := listener.hearsMore(t); len(repeated) > 0 {
			t.Errorf("planned moves repeated the packets %v", repeated)
		}
		host().Kill(t)
		if repeated, tracks := listener.hearsMore(t); slices.Contains(repeated, 10) || tracks != 1 {
			t.Errorf("after the kill: %d tracks, repeated packets %v", tracks, repeated)
		}
		last.Request(http.MethodDelete, "/room/"+room+"/component/"+file.ID, "", nil)
		ears.heard(t, room, file.ID, "track_added track_removed", last)
	})
}

// resourcesWithNoise returns a FJ_RESOURCES_BASE_PATH with noise.ogg: five minutes of Opus in which no packet repeats.
func resourcesWithNoise(t *testing.T) string {
	t.Helper()
	var file bytes.Buffer
	ogg, err := oggwriter.NewWith(&file, 48000, 1)
	for i := uint32(0); i < 5*60*50 && err == nil; i++ {
		const celt20ms = 0xf8 // any bytes after it decode
		noise := sha256.Sum256(binary.BigEndian.AppendUint32(nil, i))
		err = ogg.WriteRTP(&rtp.Packet{Timestamp: i * 960, Payload: append([]byte{celt20ms}, noise[:]...)})
	}
	resources := t.TempDir()
	folder := filepath.Join(resources, "file_component_sources")
	if err := errors.Join(err, os.Mkdir(folder, 0o700), os.WriteFile(filepath.Join(folder, "noise.ogg"), file.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return resources
}
