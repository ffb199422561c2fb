package mixed

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// projectMethod is a method that takes the keys of projects. Its body names the items of one tenant.
type projectMethod struct {
	reads bool
	body  string
}

// projectMethods has all but those of SIP, which refuse every key of the registry.
func projectMethods() map[string]projectMethod {
	const who, file = `"room":"$room","identity":"$mark"`, `"roomName":"$room","fileOutputs":[{"filepath":"other.mp4"}]`
	return map[string]projectMethod{
		"RoomService/ListRooms":             {true, `{"names":["$room"]}`},
		"RoomService/ListParticipants":      {true, `{"room":"$room"}`},
		"RoomService/GetParticipant":        {true, `{` + who + `}`},
		"Egress/ListEgress":                 {true, `{"egressId":"$egress"}`},
		"Ingress/ListIngress":               {true, `{"ingressId":"$ingress"}`},
		"AgentDispatchService/ListDispatch": {true, `{"room":"$room"}`},

		"RoomService/CreateRoom":          {false, `{"name":"$room"}`},
		"RoomService/DeleteRoom":          {false, `{"room":"$room"}`},
		"RoomService/UpdateRoomMetadata":  {false, `{"room":"$room","metadata":"changed"}`},
		"RoomService/RemoveParticipant":   {false, `{` + who + `}`},
		"RoomService/UpdateParticipant":   {false, `{` + who + `,"name":"changed"}`},
		"RoomService/MutePublishedTrack":  {false, `{` + who + `,"trackSid":"TR_1","muted":true}`},
		"RoomService/UpdateSubscriptions": {false, `{` + who + `,"trackSids":["TR_1"]}`},
		"RoomService/MoveParticipant":     {false, `{` + who + `,"destinationRoom":"side"}`},
		"RoomService/SendData":            {false, `{"room":"$room","data":"aGk="}`},

		"Egress/StartEgress":               {false, `{"roomName":"$room","template":{"audioOnly":true},"outputs":[{"file":{}}]}`},
		"Egress/StartRoomCompositeEgress":  {false, `{` + file + `,"audioOnly":true}`},
		"Egress/StartParticipantEgress":    {false, `{` + file + `,"identity":"$mark"}`},
		"Egress/StartTrackCompositeEgress": {false, `{` + file + `,"audioTrackId":"TR_1"}`},
		"Egress/StartTrackEgress":          {false, `{"roomName":"$room","trackId":"TR_1","file":{}}`},
		"Egress/StopEgress":                {false, `{"egressId":"$egress"}`},

		"Ingress/CreateIngress":               {false, `{"roomName":"$room","participantIdentity":"obs"}`},
		"Ingress/DeleteIngress":               {false, `{"ingressId":"$ingress"}`},
		"AgentDispatchService/CreateDispatch": {false, `{"room":"$room","agentName":"nobody"}`},
		"AgentDispatchService/DeleteDispatch": {false, `{"room":"$room","dispatchId":"$dispatch"}`},
	}
}

// askAbout sends a method about the items of a tenant, in a room with a name.
func (l *tenantLab) askAbout(n *spanlab.Node, k tenantKey, method, room string, o *tenant) (int, string) {
	l.t.Helper()
	items := strings.NewReplacer("$room", room, "$mark", o.mark, "$egress", o.egress, "$ingress", o.ingress.ID, "$dispatch", o.dispatch)
	r := liveKitRequest(method, items.Replace(cmp.Or(projectMethods()[method].body, "{}")))
	status, text, err := k.backend(n, room).Do(r.method, r.path, r.body)
	if err != nil {
		l.t.Fatal(method, err)
	}
	return status, text
}

// expectOnlyOwn checks that each list has the tenant's item, and nothing of the others.
func (l *tenantLab) expectOnlyOwn(k tenantKey, own *tenant, all []*tenant) {
	l.t.Helper()
	for _, n := range l.Nodes {
		for _, list := range [][2]string{
			{"RoomService/ListRooms", `{}`}, {"RoomService/ListParticipants", `{"room":"talk"}`}, {"AgentDispatchService/ListDispatch", `{"room":"talk"}`},
			{"Egress/ListEgress", `{"active":true}`}, {"Egress/ListEgress", `{"roomName":"talk"}`}, {"Ingress/ListIngress", `{}`}, {"Ingress/ListIngress", `{"roomName":"talk"}`},
		} {
			text := l.call(n, k, list[0], list[1], http.StatusOK, "!--talk", "!changed")
			for _, o := range all {
				if o.shownIn(text) != (o == own) {
					l.t.Errorf("%s of %s shows %s: %t: %s", list, own.mark, o.mark, o != own, text)
				}
			}
		}
		l.call(n, k, "RoomService/GetParticipant", fmt.Sprintf(`{"room":"talk","identity":%q}`, own.mark), http.StatusOK)
	}
}

// tryForeign names the room of another tenant by its id. The same requests for what does not exist must fare alike.
func (l *tenantLab) tryForeign(n *spanlab.Node, caller, other *tenant, methods []string) {
	l.t.Helper()
	missing := &tenant{mark: "nobody", project: "nobody_pabcdefghij", egress: "EG_none", dispatch: "AD_none", ingress: ingressInfo{ID: "IN_none"}}
	for _, method := range methods {
		creates := strings.Contains(method, "/Create")
		if other.project == "" && (creates || !strings.Contains(projectMethods()[method].body, "gress\"}")) {
			continue // the id of its room is the name of the caller's own
		}

		status, text := l.askAbout(n, caller.key, method, other.talk(), other)
		wantStatus, want := l.askAbout(n, caller.key, method, missing.talk(), missing)
		if creates {
			l.undo(n, caller, other.talk(), text)
			l.undo(n, caller, missing.talk(), want)
			text, want = strings.ReplaceAll(text, other.talk(), ""), ""
		}
		isRefused := status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusBadRequest
		if isRefused || status != wantStatus || other.shownIn(text) || !creates && text != want {
			l.t.Errorf("%s of %s about %s: %d %s, want %d %s", method, caller.mark, other.mark, status, text, wantStatus, want)
		}
	}
}

// undo deletes the room or the ingress that a request has created.
func (l *tenantLab) undo(n *spanlab.Node, o *tenant, room, response string) {
	l.t.Helper()
	created := &tenant{ingress: decodeResponse[ingressInfo](l.t, response)}
	method := "RoomService/DeleteRoom"
	if created.ingress.ID != "" {
		method = "Ingress/DeleteIngress"
	}
	if status, text := l.askAbout(n, o.key, method, room, created); status != http.StatusOK {
		l.t.Errorf("%s after %s: %d %s", method, response, status, text)
	}
}

func TestLiveKitKeepsProjectsApart(t *testing.T) {
	for _, mode := range []string{"off", "spanning"} {
		t.Run(mode, func(t *testing.T) { withTenants(t, mode, true, walkLiveKit) })
	}
}

func walkLiveKit(t *testing.T, l *tenantLab) {
	alpha, bravo, legacy := l.newProject("alpha"), l.newProject("bravo"), &tenant{mark: "legacy", key: tenantKey{"key", sampleSecret}}
	all, reader := []*tenant{alpha, bravo, legacy}, l.addKey(alpha, true)
	var inspector tenantKey
	l.manage(http.MethodPost, "/key", "{}", &inspector)
	for _, o := range all {
		l.furnish(o)
	}

	var forProjects []string
	for i, name := range httpapi.LiveKitMethods() {
		n, method := l.Nodes[i%2], strings.TrimPrefix(name, "livekit.")
		rule, isKnown := projectMethods()[method]
		if isKnown {
			forProjects = append(forProjects, method)
		} else if !strings.HasPrefix(method, "SIP/") {
			t.Errorf("%s has no rule for projects", method)
		} else {
			l.call(n, alpha.key, method, "{}", http.StatusForbidden, "permission_denied")
		}

		for key, room := range map[tenantKey]string{reader: "talk", inspector: alpha.talk()} {
			status, text := l.askAbout(n, key, method, room, alpha)
			isShown := status == http.StatusOK && alpha.shownIn(text) && !strings.Contains(text, alpha.ingress.Key)
			if rule.reads && !isShown || !rule.reads && status != http.StatusForbidden {
				t.Errorf("%s with a read-only key for %s: %d %s", method, room, status, text)
			}
		}
	}
	if len(forProjects) != len(projectMethods()) {
		t.Errorf("the server has only %q", forProjects)
	}

	for i, caller := range all {
		for j, other := range all {
			if other != caller {
				l.tryForeign(l.Nodes[(i+j)%2], caller, other, forProjects)
			}
		}
	}
	for _, o := range all {
		l.expectOnlyOwn(o.key, o, all)
	}
	l.expectOnlyOwn(reader, alpha, all)
	l.call(l.Nodes[1], inspector, "RoomService/ListRooms", `{}`, http.StatusOK, alpha.talk(), bravo.talk(), legacy.mark)
	l.call(l.Nodes[1], inspector, "Ingress/ListIngress", `{}`, http.StatusOK, alpha.talk(), bravo.talk(), legacy.mark, "!fjin")
	l.refusesClients(reader, http.StatusForbidden)
	l.refusesClients(inspector, http.StatusForbidden)

	for caller, foreign := range map[*tenant][]string{alpha: {bravo.key.ID, "key", reader.ID}, legacy: {alpha.key.ID}} {
		for _, key := range foreign {
			body := fmt.Sprintf(`{"roomName":"talk","audioOnly":true,"file":{},"webhooks":[{"url":%q,"signingKey":%q}]}`, l.receiver, key)
			l.call(l.Nodes[0], caller.key, "Egress/StartRoomCompositeEgress", body, http.StatusBadRequest, "signing_key")
		}
	}
	if got := dialRTC(t, l.Nodes[0], legacy.key.joinToken(alpha.talk(), "legacy")).await("join").GetJoin(); got.Room.Metadata != "" || len(got.OtherParticipants) > 0 {
		t.Errorf("a name that imitates an id joins %v", got)
	}

	for _, o := range all {
		l.call(l.Nodes[1], o.key, "Egress/StopEgress", `{"egressId":"`+o.egress+`"}`, http.StatusOK)
		l.call(l.Nodes[0], o.key, "Ingress/DeleteIngress", o.ingress.request(), http.StatusOK)
		l.call(l.Nodes[1], o.key, "AgentDispatchService/DeleteDispatch", `{"room":"talk","dispatchId":"`+o.dispatch+`"}`, http.StatusOK)
		l.call(l.Nodes[0], o.key, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
		o.client.leaves(lkpb.DisconnectReason_ROOM_DELETED)
		l.audited(o.key.ID, "StopEgress", "egress="+o.egress)
		l.audited(o.key.ID, "CreateIngress", "ingress="+o.ingress.ID, "room=talk")
		l.audited(o.key.ID, "/agent", "101")
	}
	l.audited(reader.ID, "/rtc", "403")
	l.audited(reader.ID, "DeleteRoom", "403")
	l.expectOwnWebhooks(all)
}

func (l *tenantLab) expectOwnWebhooks(all []*tenant) {
	l.t.Helper()
	time.Sleep(10 * time.Second)
	for _, o := range all {
		bodies := l.webhooksOf(o)
		for _, want := range []string{"room_started", "participant_joined", "egress_started", "egress_ended", "ingress_started", "ingress_ended", "room_finished"} {
			if !strings.Contains(bodies, want) {
				l.t.Errorf("%s gets no %s", o.mark, want)
			}
		}

		if o.project != "" && strings.Contains(bodies, o.talk()) {
			l.t.Errorf("the webhooks of %s have the id of its room: %s", o.mark, bodies)
		}
		for _, other := range all {
			withoutChosenName := strings.ReplaceAll(bodies, `"name":"`+other.talk(), "")
			if other.shownIn(withoutChosenName) != (other == o) {
				l.t.Errorf("the webhooks of %s show %s: %t: %s", o.mark, other.mark, other != o, bodies)
			}
		}
	}
}

func TestFirstProjectTurnsLiveKitOn(t *testing.T) {
	withTenants(t, "spanning", false, func(t *testing.T, l *tenantLab) {
		a, b := l.Nodes[0], l.Nodes[1]
		l.call(b, tenantKey{"key", sampleSecret}, "RoomService/ListRooms", `{}`, http.StatusNotFound)

		alpha := l.newProject("alpha")
		l.furnish(alpha)
		l.expectOnlyOwn(alpha.key, alpha, []*tenant{alpha})
		l.expect(a.As(alpha.key.Secret), apiRequest{http.MethodPost, "/room", `{"roomId":"by-rest"}`}, http.StatusCreated)
		if got := dialRTC(t, b, alpha.key.joinToken("by-rest", "ana")).await("join").GetJoin().Room.Name; got != "by-rest" {
			t.Errorf("a room of REST has the name %s", got)
		}

		configured := alpha.key.sign(`"roomJoin":true,"room":"auto"`,
			`,"sub":"ben","roomConfig":{"agents":[{"agentName":"tutor"}],"egress":{"room":{"audioOnly":true,"file":{"filepath":"{room_name}.ogg"}}}}`)
		dialRTC(t, a, configured).await("join")
		alpha.worker.takes("auto")
		l.call(b, alpha.key, "Egress/ListEgress", `{"roomName":"auto","active":true}`, http.StatusOK, `/auto.ogg"`)

		l.manage(http.MethodPatch, "/project/"+alpha.project, `{"maxRequestsPerSecond":1}`, nil)
		for range 10 { // a participant does not use up the limit of its backend
			l.expect(a.As(alpha.key.joinToken("talk", "ana")), liveKitRequest("RoomService/ListRooms", "{}"), http.StatusUnauthorized)
		}
		for range 5 {
			l.call(a, alpha.key, "RoomService/ListRooms", `{"names":["none"]}`, http.StatusOK)
		}
		l.call(a, alpha.key, "RoomService/ListRooms", `{}`, http.StatusTooManyRequests, "resource_exhausted")
		l.audited(alpha.key.ID, "ListRooms", "429")
	})
}

func TestRevokedKeyEndsLiveKitsConnections(t *testing.T) {
	withTenants(t, "spanning", true, func(t *testing.T, l *tenantLab) {
		a, b := l.Nodes[0], l.Nodes[1]
		alpha := l.newProject("alpha")
		kept := alpha.key
		alpha.key = l.addKey(alpha, false)
		l.furnish(alpha)
		dialRTC(t, a, kept.joinToken("talk", "stays")).await("join")
		moved, refreshed := l.moveAside(alpha)

		l.manage(http.MethodDelete, "/project/"+alpha.project+"/key/"+alpha.key.ID, "", nil)
		moved.leaves(lkpb.DisconnectReason_PARTICIPANT_REMOVED)
		alpha.client.leaves(lkpb.DisconnectReason_PARTICIPANT_REMOVED)
		alpha.worker.isClosedFor("revoked")
		time.Sleep(time.Second)
		l.call(a, kept, "RoomService/ListParticipants", `{"room":"talk"}`, http.StatusOK, "stays", "alpha-studio", `!"alpha"`, "!alpha-camera", "!agent-")
		l.refusesClients(alpha.key, http.StatusUnauthorized)
		l.refusesSocket(b, "/rtc", refreshed, http.StatusUnauthorized)
		l.call(b, alpha.key, "RoomService/ListRooms", `{}`, http.StatusUnauthorized)
		l.call(b, kept, "Egress/ListEgress", `{"active":true}`, http.StatusOK, alpha.egress)
	})
}

// moveAside moves a new client to the room "side", and returns it with its next refresh token.
func (l *tenantLab) moveAside(o *tenant) (_ rtcSocket, refreshed string) {
	l.t.Helper()
	var latest atomic.Pointer[string]
	client := startSDKClient(l.t, sdkOptions{
		host: l.Clients, addresses: []string{l.Nodes[1].Address}, token: o.key.joinToken("talk", "moves"),
		onResponse: func(r *lkpb.SignalResponse) {
			if token := r.GetRefreshToken(); token != "" {
				latest.Store(&token)
			}
		},
	})
	testkit.Within(l.t, spanlab.Limit, "the client connects", client.connected)

	var request sync.WaitGroup
	defer request.Wait()
	request.Go(func() {
		l.call(l.Nodes[0], o.key, "RoomService/MoveParticipant", `{"room":"talk","identity":"moves","destinationRoom":"side"}`, http.StatusOK)
	})
	testkit.Within(l.t, spanlab.Limit, "the client is sent off", client.hasEnded)
	moved := dialRTC(l.t, l.Nodes[0], *latest.Load())
	refreshed = moved.await("refresh_token").GetRefreshToken()
	l.expect(l.Nodes[0].Fjord, apiRequest{http.MethodGet, "/room/" + o.project + "--side", ""}, http.StatusOK, "moves")
	return moved, refreshed
}

func TestDeletedProjectLosesItsIngressOnALateNode(t *testing.T) {
	withTenants(t, "spanning", false, func(t *testing.T, l *tenantLab) {
		a, b := l.Nodes[0], l.Nodes[1]
		alpha, bravo := l.newProject("alpha"), l.newProject("bravo")
		var inspector tenantKey
		l.manage(http.MethodPost, "/key", "{}", &inspector)
		l.furnish(alpha)
		l.furnish(bravo)

		l.Split(b)
		time.Sleep(time.Minute)
		late := decodeResponse[ingressInfo](t, l.call(b, alpha.key, "Ingress/CreateIngress", `{"inputType":"WHIP_INPUT","roomName":"talk","participantIdentity":"obs"}`, http.StatusOK))
		if _, _, err := a.Do(http.MethodDelete, "/project/"+alpha.project, ""); err != nil {
			t.Fatal(err)
		}
		b.Host.Mend()
		time.Sleep(2 * time.Minute)

		for _, n := range l.Nodes {
			l.call(n, inspector, "Ingress/ListIngress", `{}`, http.StatusOK, bravo.ingress.ID, "!alpha")
			l.call(n, inspector, "RoomService/ListRooms", `{}`, http.StatusOK, "!alpha")
			l.whip("the key of a deleted project", n, apiRequest{http.MethodPost, "/whip/" + alpha.talk(), whipOffer}, late.Key, http.StatusUnauthorized)
		}
	})
}
