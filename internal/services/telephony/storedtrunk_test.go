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
			row.Value = store(row.Value.Trunk)
			if again, _ := json.Marshal(row); string(again) != line {
				t.Errorf("%s is stored as %s", line, again)
			}
		}
	}
}

// Release 0.6.0 reads only telephony-2, and takes any other row as it is.
func TestEarlierReleasesDoNotUseATrunkWithNewCredentials(t *testing.T) {
	for _, direction := range []string{Inbound, Outbound} {
		for _, f := range []Features{{Register: true, AuthUsername: "x7"}, {AuthUsername: "x7"}, {CertificateFingerprint: strings.Repeat("ab", 32)}} {
			row := store(Trunk{Direction: direction, Address: "pbx.example", Username: "620", Password: "p", Features: f}).row
			_, understood := telephony2.unpack(row)
			usable := direction == Inbound && allows(row.AllowedCallers, "+15550111") || direction == Outbound && row.outgoing().Check() == nil
			if understood || row.Register || usable {
				t.Errorf("release 0.6.0 would use %+v", row)
			}
		}
	}
}

func FuzzStoredTrunk(f *testing.F) {
	f.Add(`{"direction":"inbound","headers":{"fjord:telephony-2":"{\"later\":1}"}}`)
	f.Add(`{"direction":"outbound","allowedCallers":["fjord:telephony-2{\"includeHeaders\":\"x\"}"]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var stored storedTrunk
		var row Trunk
		if json.Unmarshal([]byte(text), &stored) != nil || json.Unmarshal([]byte(text), &row) != nil {
			return
		}
		got, _ := json.Marshal(stored)
		if want, _ := json.Marshal(row); string(got) != string(want) {
			t.Errorf("%s is passed on as %s", want, got)
		}
	})
}
