package recordings

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/ledger"
)

func TestActionAtStop(t *testing.T) {
	for name, c := range map[string]struct {
		bucket, latest, delivering, ended, roomsMove bool
		want                                         stopAction
	}{
		"no bucket":                        {latest: true, roomsMove: true, want: keepOnDisk},
		"no bucket, during the join":       {latest: true, delivering: true, ended: true, want: keepOnDisk},
		"no bucket, an earlier part":       {roomsMove: true, want: keepOnDisk},
		"during the final upload":          {bucket: true, latest: true, delivering: true, ended: true, want: reportUnfinished},
		"continued during a join":          {bucket: true, delivering: true, roomsMove: true, want: reportUnfinished},
		"another node continues":           {bucket: true, roomsMove: true, want: copyOnly},
		"another node has ended it":        {bucket: true, ended: true, want: copyOnly},
		"no other node can take the room":  {bucket: true, latest: true, want: uploadOnly},
		"it has ended here":                {bucket: true, latest: true, ended: true, roomsMove: true, want: uploadOnly},
		"another node may yet continue it": {bucket: true, latest: true, roomsMove: true, want: uploadAndCopy},
	} {
		u := ledger.Unjoined{Latest: c.latest, Delivering: c.delivering}
		if c.ended {
			u.Last = "part"
		}
		if got := actionAtStop(u, c.bucket, c.roomsMove); got != c.want {
			t.Errorf("%s: action %d, want %d", name, got, c.want)
		}
	}
}

func TestPartsToCopy(t *testing.T) {
	all := []ledger.Part{{Name: "1", Node: "a"}, {Name: "2", Node: "b"}, {Name: "3", Node: "a"}, {Name: "4", Node: "c"}}
	for name, c := range map[string]struct {
		onDisk    []string
		want      []ledger.Part
		successor string
	}{
		"no files":                   {},
		"its own parts":              {[]string{"1", "3"}, []ledger.Part{all[0], all[2]}, "c"},
		"a copy from an earlier run": {[]string{"2"}, []ledger.Part{all[1]}, "c"},
	} {
		m := ledger.Manifest{Room: "r", Parts: slices.Clone(all)}
		parts, successor := partsToCopy(m, func(room, part string) bool { return room == "r" && slices.Contains(c.onDisk, part) })
		if !slices.Equal(parts, c.want) || successor != c.successor {
			t.Errorf("%s: %+v go to %q", name, parts, successor)
		}
		if !slices.Equal(m.Parts, all) {
			t.Errorf("%s: the manifest, which the ledger shares, has changed to %+v", name, m.Parts)
		}
	}
}
