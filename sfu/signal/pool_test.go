package signal

import (
	"strings"
	"testing"
)

func TestPoolIsBounded(t *testing.T) {
	for data, want := range map[string]*Pool{
		`{"fjordExtensions":true,"fjordPool":{"audio":-1,"video":1000}}`: {Audio: 1, Video: MaxPoolVideo},
		`{"fjordExtensions":true,"fjordPool":{"audio":99,"video":-1}}`:   {Audio: MaxPoolAudio},
		`{"fjordPool":{"audio":5,"video":25}}`:                           nil,
	} {
		e, err := Decode([]byte(`{"type":"connect","data":` + data + `}`))
		if err != nil {
			t.Fatal(err)
		}
		if got := e.(Connect).Pool; (got == nil) != (want == nil) || got != nil && *got != *want {
			t.Errorf("%s: %+v", data, got)
		}
	}
	if _, err := Decode([]byte(`{"type":"showTracks","data":{"tracks":[{"trackId":"` + strings.Repeat("x", maxShowTracks) + `"}]}}`)); err == nil {
		t.Error("a showTracks of any size is accepted")
	}
}
