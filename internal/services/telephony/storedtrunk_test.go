package telephony

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

func TestStoredTrunksOpenWhole(t *testing.T) {
	for format, trunks := range map[string][]string{
		"telephony-1": {`"allowedCallers":["+15550111"],"maxCallSeconds":60}`, `"transport":"tls","headers":{"X-A":"b"}}`},
		"telephony-2": {
			`"numbers":["+15550100"],"headersToAttributes":{"X-A":"a"},"includeHeaders":"x"}`,
			`"numbers":["+15550100"],"address":"sip.example.com","headers":{"X-A":"b"},"includeHeaders":"all"}`,
			`"allowedCallers":["+15550111"],"address":"pbx.example.com","register":true}`,
			`"numbers":["+15550100"],"address":"sip.example.com","mediaEncryption":"require"}`,
		},
		"telephony-3": {
			`"allowedCallers":["+15550111"],"address":"pbx.example.com","register":true,"authUsername":"x7"}`,
			`"address":"sip.example.com","certificateFingerprint":"` + strings.Repeat("ab", 32) + `"}`,
		},
		"telephony-4": {
			`"allowedCallers":["+15550111"],"address":"pbx.example.com","register":true,"authUsername":"x7"}`,
			`"address":"sip.example.com","certificateFingerprint":"` + strings.Repeat("ab", 32) + `"}`,
		},
	} {
		sample, err := os.ReadFile("../../../testdata/formats/" + format + "/rows.jsonl")
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range trunks {
			line := strings.Split(string(sample), "\n")[i]
			var row sharedrecord.Row[storedTrunk]
			err := json.Unmarshal([]byte(line), &row)
			if shown, _ := json.Marshal(row.Value.Trunk); err != nil || !strings.HasSuffix(string(shown), want) {
				t.Errorf("%s opens as %s: %v", line, shown, err)
			}
			if again, _ := json.Marshal(row); format == "telephony-4" && string(again) != line {
				t.Errorf("%s is stored as %s", line, again)
			}
		}
	}
}

func FuzzStoredTrunk(f *testing.F) {
	f.Add(`{"direction":"inbound","headers":{"fjord:telephony-2":"{\"later\":1}"}}`)
	f.Add(`{"direction":"outbound","allowedCallers":["fjord:telephony-2{\"includeHeaders\":\"x\"}"]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var stored, again storedTrunk
		if json.Unmarshal([]byte(text), &stored) != nil {
			return
		}

		written, _ := json.Marshal(stored)
		if err := json.Unmarshal(written, &again); err != nil || again.ID != stored.ID || again.Password != stored.Password {
			t.Errorf("%s is stored as %s: %v", text, written, err)
		}
	})
}
