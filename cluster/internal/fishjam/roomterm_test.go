package fishjam

import (
	"reflect"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// A room that is created on another node gets only the options that configTerm writes and parseConfig reads.
func TestEveryRoomOptionCrossesBetweenNodes(t *testing.T) {
	staysBehind := map[string]string{
		"Region":         "it only selects the node",
		"Dialect":        "it only selects the node",
		"DefaultWebhook": "the room's node sets it when it applies its own default",
	}
	var sent room.Config
	fields := reflect.ValueOf(&sent).Elem()
	for i := range fields.NumField() {
		fillOption(t, fields.Field(i), i+1)
	}
	received, _, err := parseConfig(configTerm("Elixir.Fishjam.", sent))
	if err != nil {
		t.Fatal(err)
	}
	for i := range fields.NumField() {
		name := fields.Type().Field(i).Name
		switch arrived := reflect.DeepEqual(fields.Field(i).Interface(), reflect.ValueOf(received).Field(i).Interface()); {
		case !arrived && staysBehind[name] == "":
			t.Errorf("room.Config.%s is lost between nodes: add it to configTerm and parseConfig", name)
		case arrived && staysBehind[name] != "":
			t.Errorf("room.Config.%s crosses between nodes: remove it from staysBehind", name)
		}
	}
}

// fillOption sets a value that is not zero. Numbers differ between fields, so that a swap shows.
func fillOption(t *testing.T, v reflect.Value, number int) {
	t.Helper()
	switch {
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillOption(t, v.Elem(), number)
	case v.Kind() == reflect.String:
		v.SetString("vp8") // valid for every text, including the codec
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(number))
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fillOption(t, field, number)
		}
	default:
		t.Fatalf("fillOption needs a case for %s", v.Type())
	}
}
