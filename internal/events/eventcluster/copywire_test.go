package eventcluster

import (
	"bytes"
	"testing"

	"github.com/fjord-media/fjord/internal/events/eventlog"
)

func FuzzCopy(f *testing.F) {
	f.Add([]byte("a\nb"))
	f.Add(encodeCopy(1, []eventlog.Update{{Records: []byte("a")}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = decodeCopy(data)
		got, err := decodeCopy(encodeCopy(7, []eventlog.Update{{Records: data}, {Newest: 1}, {Records: data}}))
		if err != nil || got.To != 7 || got.Updates[1].Newest != 1 || !bytes.Equal(got.Updates[2].Records, data) {
			t.Errorf("%+v, %v", got, err)
		}
	})
}
