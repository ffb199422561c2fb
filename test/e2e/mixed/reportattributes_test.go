package mixed

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// expectReported checks the attributes in the last of an identity's peer_report events, of which it waits for a number.
func expectReported(t *testing.T, n *spanlab.Node, room, identity string, count int, want map[string]any) {
	t.Helper()
	var reported []map[string]any
	testkit.Within(t, 3*spanlab.Limit, fmt.Sprint(identity, " has ", count, " reports in ", room), func() bool {
		_, body, _ := n.Do(http.MethodGet, "/events?room="+room, "")
		reported = reportedAttributes(body, identity)
		return len(reported) >= count
	})

	got := reported[count-1]
	delete(got, livekit.KindAttribute)
	if !maps.Equal(got, want) {
		t.Errorf("report %d of %s in %s has %v, want %v", count, identity, room, got, want)
	}
}

func reportedAttributes(events, identity string) (all []map[string]any) {
	for _, text := range strings.Split(events, `"report":`)[1:] {
		var report struct {
			Identity   string
			Attributes map[string]any
		}
		if json.NewDecoder(strings.NewReader(text)).Decode(&report) == nil && report.Identity == identity {
			all = append(all, report.Attributes)
		}
	}
	return all
}

func TestReportHasTheBackendsAttributesOfAClient(t *testing.T) {
	inGrantsLabs(t, func(t *testing.T, l *grantsLab) {
		ana := grantsClient{rtcSocket: dialRTC(t, l.entry, testkit.SignJWT(grantsSecret, `{"alg":"HS256"}`,
			`{"iss":"key","sub":"ana","exp":4e9,"attributes":{"token":"1","removed":"1","deleted":"1"},"video":{"roomJoin":true,"canUpdateOwnMetadata":true,"room":"r"}}`))}
		sid := ana.await("join").GetJoin().GetParticipant().GetSid()
		time.Sleep(time.Second)

		ana.say(`update_metadata {attributes {key: "own" value: "1"} attributes {key: "confirmed" value: "1"} attributes {key: "deleted" value: ""}}`)
		time.Sleep(time.Second)
		l.rest(http.MethodPatch, "/peer/"+l.ana().ID, `{"attributes":{"patched":"1","replaced":"1"}}`)
		time.Sleep(time.Second)
		l.call("UpdateParticipant", `,"attributes":{"confirmed":"1"}`)
		l.call("UpdateParticipant", `,"attributes":{"customer":"acme","removed":"","replaced":"2"}`)
		ana.say(`update_metadata {attributes {key: "customer" value: "rival"} attributes {key: "removed" value: "back"}}`)
		time.Sleep(time.Second)

		ana.rtcSocket = dialRTC(t, l.backend, l.token("ana", "")+"&reconnect=1&sid="+sid)
		again := grantsClient{rtcSocket: dialRTC(t, l.entry, ana.await("refresh_token").GetRefreshToken())}
		if own := again.await("join").GetJoin().GetParticipant().GetAttributes(); own["customer"] != "rival" {
			t.Errorf("the client has %v", own)
		}
		want := map[string]any{"token": "1", "deleted": "1", "confirmed": "1", "patched": "1", "replaced": "2", "customer": "acme"}
		expectReported(t, l.backend, "r", "ana", 1, want)

		time.Sleep(time.Second)
		again.say(`leave {}`)
		expectReported(t, l.backend, "r", "ana", 2, want)
	})
}

func TestReportHasTheBackendsAttributesAfterADrain(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startDataLab(t, 10)
		l.join("ben", 0, 0)
		l.join("ana", 1, 0)
		n := l.Nodes[0]
		var rooms []struct{ ID string }
		n.Request(http.MethodGet, "/room", "", &rooms)
		room := rooms[0].ID
		call := func(method, fields string) {
			backend := n.As(testkit.SignJWT(dataSecret, `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":"key","exp":4e9,"video":{"roomAdmin":true,"room":%q}}`, room)))
			status, text, err := backend.Do(http.MethodPost, "/twirp/livekit.RoomService/"+method, fmt.Sprintf(`{"room":%q,"identity":"ana"%s}`, room, fields))
			if status != http.StatusOK {
				t.Fatal(method, status, text, err)
			}
		}

		call("UpdateParticipant", `,"attributes":{"customer":"acme"}`)
		l.Nodes[1].Signal(t, syscall.SIGTERM)
		l.Nodes[1].WaitExit(t, spanlab.Limit)
		call("RemoveParticipant", "")
		for count := 1; count <= 2; count++ {
			expectReported(t, n, room, "ana", count, map[string]any{"customer": "acme"})
		}
	})
}

func TestReportHasTheBackendsAttributesOfAPhone(t *testing.T) {
	withPhones(t, 2, "spanning", nil, func(l *phoneLab) {
		l.addRoom("new", 1, "")
		rule := l.addPhoneRecord("rule", `{"roomId":"old","createRoom":true,"numbers":["old"],"attributes":{"customer":"acme","removed":"1"}}`)
		caller := l.dialIn(0, "10", "old")
		time.Sleep(time.Second)
		l.about(1, caller, "UpdateParticipant", `,"attributes":{"topic":"bill","removed":""}`, http.StatusOK)
		l.move(0, caller, "new", http.StatusOK)
		l.about(0, caller, "RemoveParticipant", "", http.StatusOK)
		for _, room := range []string{"old", "new"} {
			expectReported(l.t, l.node(0), room, caller.identity, 1, map[string]any{"customer": "acme", "topic": "bill", "sip.ruleID": rule})
		}

		called := l.newPhone("ben", "new")
		l.expect(l.backend(0, "new", ""), liveKitRequest("SIP/CreateSIPParticipant", fmt.Sprintf(
			`{"sipTrunkId":%q,"sipCallTo":"2","roomName":"new","participantIdentity":"ben","participantAttributes":{"customer":"acme"}}`, l.outbound)), http.StatusOK)
		l.provider.Answer(called.Phone)
		time.Sleep(time.Second)
		l.about(0, called, "RemoveParticipant", "", http.StatusOK)
		expectReported(l.t, l.node(0), "new", "ben", 1, map[string]any{"customer": "acme"})
	})
}

func TestReportHasTheAttributesOfAnIngress(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		for i, input := range []string{"WHIP", "RTMP"} {
			ingress := l.createIngress(n, input)
			if input == "WHIP" {
				l.whip("the offer", n, apiRequest{http.MethodPost, "/whip/talk", whipOffer}, ingress.Key, http.StatusCreated)
			} else {
				l.publishRTMP(n, ingress.Key)
			}

			time.Sleep(2 * time.Second)
			l.twirp(n, "Ingress/DeleteIngress", ingress.request(), http.StatusOK)
			expectReported(t, n, "talk", "studio", i+1, map[string]any{"ingress.ingressID": ingress.ID})
		}
	})
}
