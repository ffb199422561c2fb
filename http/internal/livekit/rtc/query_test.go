package rtc

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const plainQuery = "sdk=reactnative&protocol=16&client_protocol=1&capabilities=CAP_PACKET_TRAILER,NEW&adaptive_stream=true&reconnect=1&sid=~~~???"

// wrap leaves plus signs unescaped.
func wrap(r *lkpb.JoinRequest) string {
	var data bytes.Buffer
	w := gzip.NewWriter(&data)
	_, _ = w.Write(encode(r))
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(encode(&lkpb.WrappedJoinRequest{Compression: lkpb.WrappedJoinRequest_GZIP, JoinRequest: data.Bytes()}))
}

func TestAllFormsOfAQueryAgree(t *testing.T) {
	want := &lkpb.JoinRequest{
		ClientInfo: &lkpb.ClientInfo{Sdk: lkpb.ClientInfo_REACT_NATIVE, Protocol: 16, ClientProtocol: 1, Capabilities: []lkpb.ClientInfo_Capability{1}},
		Reconnect:  true, ParticipantSid: "~~~???", ConnectionSettings: &lkpb.ConnectionSettings{AutoSubscribe: true, AdaptiveStream: true},
	}
	const name = "join_request="
	raw := encode(&lkpb.WrappedJoinRequest{JoinRequest: encode(want)})
	for _, text := range []string{plainQuery, name + wrap(want), name + base64.StdEncoding.EncodeToString(raw), name + base64.RawURLEncoding.EncodeToString(raw)} {
		q, _ := url.ParseQuery(text)
		if got, err := readQuery(q); err != nil || !proto.Equal(got, want) {
			t.Errorf("%s: %v %v", text, got, err)
		}
	}
	if _, err := unwrap(wrap(&lkpb.JoinRequest{Metadata: strings.Repeat("x", maxJoinRequest)})); err == nil {
		t.Error("the inflated size has no limit")
	}
}

func FuzzJoin(f *testing.F) {
	f.Add(plainQuery+"&os=%ff&attributes=e30", `,"canPublishSources":["camera"]`, `,"roomConfig":{"agents":[{"agentName":"a"}]}`)
	f.Add("join_request="+wrap(&lkpb.JoinRequest{Metadata: "m"}), `,"canUpdateOwnMetadata":true`, `,"attributes":{"a":"b"},"iat":null`)
	f.Fuzz(func(t *testing.T, query, grants, claims string) {
		r := httptest.NewRequest("GET", "/rtc", nil)
		r.URL.RawQuery = query
		r.Header.Set("Authorization", "Bearer "+tokenOf("ana", grants, claims))
		j, err := readJoin(testKeys, r)
		if err != nil {
			return
		}
		if _, err = proto.Marshal(j.request); err != nil || !j.room.Valid() || j.peer.Identity.Subject == "" || j.claims.ExpiresAt == nil {
			t.Errorf("%+v %v", j, err)
		}
	})
}
