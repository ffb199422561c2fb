package recording

import (
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

func TestOverwritesComparesExpandedKeys(t *testing.T) {
	k := Kind{Uploads: store.New(t.Context(), store.Options{})}
	in := func(bucket string) any { return map[string]any{"bucket": bucket, "accessKeyId": "id"} }
	for _, c := range []struct {
		file  string
		other component.Options
		want  bool
	}{
		{"talk.mp4", component.Options{"filePath": "{room_name}.mp4"}, true},
		{"talk.mp4", component.Options{"filePath": "/talk"}, true},
		{"talk.mp4", component.Options{"filePath": "talk.ogg"}, true}, // a video gets .mp4
		{"talk.mp4", component.Options{"filePath": "talk", "audioOnly": true}, false},
		{"talk.mp4", component.Options{"filePath": "talk", "credentials": in(" media ")}, true},
		{"talk.mp4", component.Options{"filePath": "talk", "credentials": in("other")}, false},
		{"talk.mp4", component.Options{}, false},
		{"talk1.mp4", component.Options{"filePath": "talk2"}, false},
		{"a/talk-2027-01-01T120000.mp4", component.Options{"filePath": "a/"}, true},
		{"b/talk-2027-01-01T120000.mp4", component.Options{"filePath": "a/"}, false},
		{"20270101120000123.mp4", component.Options{"filePath": "{utc}"}, true},
		{"talk.mp4", component.Options{"imagePrefix": "stills/{room_id}"}, true},
	} {
		egress := component.Options{"filePath": meetingfile.Literal(c.file), "imagePrefix": "./stills/talk", "credentials": in("media")}
		if got := k.Overwrites("talk", egress, c.other); got != c.want {
			t.Errorf("%s beside %v: %t", c.file, c.other, got)
		}
	}
}
