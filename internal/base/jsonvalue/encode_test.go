package jsonvalue

import (
	"encoding/json"
	"math"
	"testing"
	"time"
)

func TestEncodeKeepsTheBytesOfVersion1(t *testing.T) {
	value := struct {
		List   []int
		Off    bool `json:",omitempty"`
		Empty  any  `json:",omitempty"`
		Wait   time.Duration
		Bytes  [2]byte
		Text   string
		Sorted map[string]int
		Raw    json.RawMessage
	}{Empty: map[string]any{}, Wait: 5, Text: "<a&b>\xff", Sorted: map[string]int{"c": 3, "a": 1, "b": 2}, Raw: []byte(`[ "<" ]`)}

	const want = `{"List":null,"Empty":{},"Wait":5,"Bytes":[0,0],"Text":"<a&b>` + "\ufffd" + `","Sorted":{"a":1,"b":2,"c":3},"Raw":["<"]}`
	if got, err := Encode(value); string(got) != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}

	if got, err := Encode([]float64{1, math.NaN()}); got != nil || err == nil {
		t.Errorf("NaN is encoded as %s", got)
	}
}
