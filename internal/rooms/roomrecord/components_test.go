package roomrecord

import (
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
)

func TestNodeWithoutTheKeyErasesNoSecret(t *testing.T) {
	const secret = "rtsp://admin:hunter2@camera.example"
	camera := func(uri string) []Component {
		return []Component{{ID: "camera", Config: room.ComponentConfig{Type: room.ComponentRTSP, Options: map[string]any{"sourceUri": uri}}}}
	}

	whole, keyless := newDesk(room.Config{}), newDesk(room.Config{})
	whole.edit().SetComponents(camera(secret), "", true)
	keyless.wait(1)
	keyless.edit().SetComponents(camera(component.SealedPrefix), "", true)
	keyless.edit().SetComponents(camera(component.SealedPrefix), "", true)

	earlier := whole.Whole()
	whole.edit().Merge(keyless.Whole())
	keyless.edit().Merge(earlier)
	again := keyless.edit()
	again.SetComponents(camera(component.SealedPrefix), "", false)

	for _, d := range []*desk{whole, keyless} {
		if got := d.Running().List[0].Config.Options["sourceUri"]; got != secret || len(again.Effects.Updates) > 0 {
			t.Errorf("a copy has %q, after %d further updates", got, len(again.Effects.Updates))
		}
	}
}
