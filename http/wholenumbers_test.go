package httpapi

import (
	"encoding/json"
	"testing"
	"time"
)

func TestValidSecondsAsBackendsWriteIt(t *testing.T) {
	for _, seconds := range []any{json.Number("3600.0"), json.Number("3.6e3"), "3600"} {
		grant, fault := readInvitation(params{body: map[string]any{"validSeconds": seconds}})
		if fault != "" || time.Until(grant.Until).Round(time.Hour) != time.Hour {
			t.Errorf("%#v: until %v, %s", seconds, grant.Until, fault)
		}
	}
}
