package ledger

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

func TestFormatExtents1(t *testing.T) {
	n := newWorld(t).nodes[0]
	if err := n.read("../../../../testdata/formats/extents-1/parts.json"); err != nil {
		t.Fatal(err)
	}
	m, want := n.Manifests("lesson")[0], store.Extent{Duration: 90 * time.Second, Size: 1500}

	unmeasured := Manifest{Parts: []Part{m.Parts[0]}}
	unmeasured.Parts[0].Extent = store.Extent{}
	withEmpty := m.merged(Manifest{Parts: []Part{{Name: "part_3", Location: "at", Empty: true}}})
	for _, m := range []Manifest{m, m.merged(unmeasured), unmeasured.merged(m), withEmpty} {
		if got := m.outcome().Extent; got != want {
			t.Errorf("%+v has %+v, want %+v", m.Parts, got, want)
		}
	}

	if got := unmeasured.merged(Manifest{Parts: m.Parts[1:]}).outcome().Extent; got != (store.Extent{}) {
		t.Errorf("with a part of unknown size, the recording has %+v", got)
	}
}
