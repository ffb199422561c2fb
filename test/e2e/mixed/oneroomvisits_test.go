package mixed

// The ways in and out of TestRandomMeetingsInOneRoom.

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// judge compares an attempt with the model, and applies it to that.
func (l *meetingsLab) judge(p *attendee, how string, want outcomes, got attempt) outcomes {
	l.t.Helper()
	l.note("%s (pass: %s) comes %s: %s %s", p.name, p.passes(), how, got.outcome, got.detail)
	if got.outcome&want == 0 {
		l.t.Fatalf("%s comes %s, and %s (%s); want: %s\n%+v", p.name, how, got.outcome, got.detail, want, p.tenure)
	}

	if got.outcome == mustWait {
		p.asked, p.admitted, p.denied = time.Now(), time.Time{}, time.Time{}
	}
	if got.client == nil {
		return got.outcome
	}

	if p.attends = true; got.client.way.publishes() {
		l.publish(p)
	} else {
		l.enter(p)
	}
	if !p.isInvited() && !p.isAdded() {
		p.id = ""
	}
	p.client, got.client.who = got.client, p
	return got.outcome
}

// visit first tries what an attendee has been given before, and then what it can get now.
func (l *meetingsLab) visit(p *attendee) {
	switch {
	case p.isInvited():
		l.visitByLink(p)
	case p.isAdded():
		l.visitAsPeer(p)
	default:
		l.visitAsIdentity(p)
	}
}

func (l *meetingsLab) connect(p *attendee, how string) outcomes {
	want, n := l.forReturn(p), l.anyNode()
	switch p.kind {
	case liveKitUser:
		return l.judge(p, how, want, l.dialLiveKit(n, p.token))
	case phoneCaller:
		return l.judge(p, how, want, l.dialPhone(n, p))
	default:
	}

	got := l.dialWebsocket(n, p)
	isAtWrongNode := l.mode == "transparent" && p.isAdded() && strings.Contains(got.detail, "room not found")
	if isAtWrongNode { // a peer token is for its room's node
		got = l.dialWebsocket(l.Others(n)[0], p)
	}
	return l.judge(p, how, want, got)
}

func (l *meetingsLab) visitAsIdentity(p *attendee) {
	if p.token != "" && p.life != l.life {
		l.connect(p, "with a token of the deleted room")
	}

	switch p.life = l.life; p.kind {
	case tokenUser:
		p.token = signed(mainRoom, p.name, claims{"exempt": p.exempt}).Token
	case liveKitUser:
		p.token = liveKitToken(p.name)
	default:
	}
	l.connect(p, "anew")
}

func liveKitToken(identity string) string {
	grants := fmt.Sprintf(`{"iss":"key","sub":%q,"iat":%d,"exp":4e9,"video":{"roomJoin":true,"room":%q}}`, identity, time.Now().Unix(), mainRoom)
	return testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants)
}

func (l *meetingsLab) visitByLink(p *attendee) {
	if p.token != "" && (l.connect(p, "with its token") != isRefused || l.random.IntN(3) == 0) {
		return
	}

	if p.link != nil && l.openLink(p, p.link) {
		return
	}
	if p.link == nil || l.random.IntN(2) == 0 {
		l.openLink(p, l.newLink(p.kind == invitedHost, pickFrom(l.random, 5, 30, 300, 100_000)))
	}
}

func (l *meetingsLab) newLink(host bool, seconds int) *meetingLink {
	var made struct {
		URL       string
		ExpiresAt time.Time
	}
	l.backend(http.MethodPost, "/invitation", fmt.Sprintf(`{"host":%t,"chat":true,"validSeconds":%d}`, host, seconds), &made)
	_, text, _ := strings.Cut(made.URL, "#")
	return l.datedLink(text, made.ExpiresAt)
}

// openLink reports whether the attendee has got a token.
func (l *meetingsLab) openLink(p *attendee, link *meetingLink) bool {
	how := fmt.Sprintf("by a link of meeting %d that expires in %s", link.meeting, time.Until(link.until).Round(time.Second))
	want := l.forLink(p, link)

	var account spanlab.Account
	status, text := l.request(http.MethodPost, "/call/join", fmt.Sprintf(`{"invitation":%q,"name":%q}`, link.text, p.name), &account)
	if status != http.StatusCreated {
		l.judge(p, how, want, attempt{outcome: outcomeOfStatus(status, text), detail: text})
		return false
	}

	l.observe()
	p.tenure, p.hush, p.lastIn, p.lingersUntil = tenure{}, hush{}, 0, time.Time{}
	p.life, p.link, p.id, p.token, p.issued = l.life, link, account.Peer.ID, account.Token, time.Now()
	l.judge(p, how, want, l.dialWebsocket(l.anyNode(), p))
	return true
}

func (l *meetingsLab) visitAsPeer(p *attendee) {
	if p.token != "" {
		if !l.renewToken(p) {
			p.gone = true
		}
		if l.connectPeer(p) != isRefused || (p.life == l.life && !p.gone) {
			return
		}
	}

	staysUnused := p != l.studio && l.random.IntN(3) == 0
	if l.addPeer(p) && !staysUnused {
		l.connectPeer(p)
	}
}

// renewToken reports whether the backend still has the peer.
func (l *meetingsLab) renewToken(p *attendee) bool {
	var renewed struct{ Token string }
	status, text := l.request(http.MethodPost, "/room/"+mainRoom+"/peer/"+p.id+"/refresh_token", "", &renewed)
	exists, shouldExist := status/100 == 2, p.life == l.life && !p.gone
	if exists != shouldExist && (exists || !p.mayBeGone) {
		l.t.Fatalf("a new token for %s gets %d %s", p.name, status, text)
	}

	if exists {
		p.token = renewed.Token
	}
	return exists
}

// addPeer reports whether the room has taken the peer.
func (l *meetingsLab) addPeer(p *attendee) bool {
	var account spanlab.Account
	want := l.forNewcomer(p.exempt)
	body := fmt.Sprintf(`{"type":"webrtc","exempt":%t,"permissions":{"subscribe":%t}}`, p.exempt, p.kind != restCamera)
	status, text := l.request(http.MethodPost, "/room/"+mainRoom+"/peer", body, &account)
	l.note("the backend adds %s (exempt: %t): %d", p.name, p.exempt, status)
	if status != map[bool]int{false: http.StatusCreated, true: http.StatusLocked}[want == isRefused] {
		l.t.Fatalf("the request for %s gets %d %s; want: it %s", p.name, status, text, want)
	}
	if want == isRefused {
		return false
	}

	p.life, p.id, p.token = l.life, account.Peer.ID, account.Token
	l.observe()
	p.tenure, p.hush = tenure{holds: want == getsIn, unused: want == getsIn, parked: want == mustWait}, hush{}
	l.muteNewcomer(p)
	if p.isKeyed() {
		var made struct{ StreamKey string }
		l.backend(http.MethodPost, "/peer/"+p.id+"/stream_key", map[bool]string{true: `{"play":true}`}[p.kind == keyedPlayer], &made)
		p.key = made.StreamKey
	}
	if p.kind == keyedEncoder {
		l.judge(p, "by WHEP", isRefused, l.offer(l.Nodes[0], p.key, byWHEP))
	}
	return true
}

func (l *meetingsLab) connectPeer(p *attendee) outcomes {
	ways := map[attendeeKind][]entryWay{
		restMember:   {byWebsocket},
		restCamera:   {byWHIP},
		keyedEncoder: {byWHIP, byWHIP, byWHEP, byWebsocket},
		keyedPlayer:  {byWHEP, byWHEP, byWHEP, byWHIP},
	}
	way, key, n := pickFrom(l.random, ways[p.kind]...), p.key, l.anyNode()
	if p.kind == restCamera {
		key = p.token
	}

	if way == byWHEP && p != l.studio { // a player is refused while no peer publishes
		l.clearStage()
		l.startStudio()
	}

	want := l.forReturn(p)
	switch {
	case p.lastWay == byWebsocket && p.mayBeConnected(): // only the client that has lost a websocket replaces it
		return l.connect(p, "with its peer token")
	case way == byWHIP, p == l.studio, way == byWebsocket && p.isKeyed() && p.mayBeConnected(): // a websocket replaces no lost encoder
		way, want = byWHIP, l.forPublisher(p)
	case way == byWebsocket:
		return l.connect(p, "with its peer token")
	case p.kind == keyedEncoder:
		want = isRefused
	}

	mayUseRTMP := way == byWHIP && p.isKeyed() && p != l.studio && want == getsIn && !p.mayBeConnected()
	if mayUseRTMP && l.extra != nil && l.extra.IntN(2) == 0 {
		return l.judge(p, "by RTMP", want, l.streamRTMP(n, p))
	}
	return l.judge(p, "by "+string(way), want, l.offer(n, key, way))
}

// clearStage precedes a player, which gets the longest-running publisher, and otherwise a 409 with Retry-After. That
// publisher may have no audio, or may have the time to reconnect after the stop of its node.
func (l *meetingsLab) clearStage() {
	for _, p := range l.people {
		if p.client != nil && p.client.way == byRTMP {
			l.hangUp(p)
			time.Sleep(2 * settleTime)
		}
	}

	for _, p := range l.people {
		isAwaited := p.cut && p.lastWay.publishes() && p.client == nil && time.Until(p.lingersUntil) > 0
		if isAwaited && len(l.Nodes) > 1 {
			l.quieten()
			l.hangUpPhones()
			l.idle(time.Until(p.leftBy))
		}
	}
}

func (l *meetingsLab) hangUp(p *attendee) {
	l.note("%s closes its connection", p.name)
	from := time.Now()
	p.client.hangUp()
	l.checkProbes(p.client)
	l.disconnect(p, from, time.Now())
}

func (l *meetingsLab) loseConnection(p *attendee) {
	l.note("%s loses its connection", p.name)
	p.client.drop()
	l.checkProbes(p.client)
	l.disconnect(p, time.Now(), time.Now().Add(p.client.noticedIn))
	p.lost = true
}

func (l *meetingsLab) reload(p *attendee) {
	l.hangUp(p)
	time.Sleep(pickFrom(l.random, 100*time.Millisecond, time.Second))
	l.visit(p)
}

// pressLeave takes both orders, because the page does not wait for either.
func (l *meetingsLab) pressLeave(p *attendee) {
	body := fmt.Sprintf(`{"invitation":%q}`, p.token)
	if p.isInvited() {
		body = p.credentials()
	}

	closesFirst := l.random.IntN(2) == 0
	if closesFirst {
		l.hangUp(p)
	}
	l.note("%s presses Leave", p.name)
	status, text := l.request(http.MethodPost, "/call/leave", body, nil)
	if status != http.StatusNoContent {
		l.t.Fatalf("the Leave of %s gets %d %s", p.name, status, text)
	}
	if !closesFirst {
		l.hangUp(p)
	}
	l.leave(p)
}

// credentials are the body of a request of the call page.
func (p *attendee) credentials() string {
	return fmt.Sprintf(`{"invitation":%q,"token":%q}`, p.link.text, p.token)
}

// move takes a LiveKit client or a phone to the side room, or back.
func (l *meetingsLab) move(p *attendee) {
	from, to, want := mainRoom, sideRoom, getsIn
	if p.moved {
		p.life = l.life // the move is a new token of the backend
		from, to, want = sideRoom, mainRoom, l.forReturn(p)
	}

	moving, responded := context.WithCancel(l.t.Context())
	followed, n := make(chan attempt, 1), l.anyNode()
	l.tasks.Go(func() { followed <- l.followMove(moving, p.client, n) }) // the response waits for the client
	status, text := l.roomService("MoveParticipant", from, to, fmt.Sprintf(`{"room":%q,"identity":%q,"destinationRoom":%q}`, from, p.name, to))
	responded()

	got := <-followed
	switch {
	case status != http.StatusOK:
		got = attempt{outcome: outcomeOfStatus(status, text), detail: text}
	case p.kind == phoneCaller:
		p.client.lastProbe = 0
	default:
		p.client.oldProbe = len(l.probes) - 1 // it gets the metadata of its destination
		l.keepListening(p.client)
	}

	if to == mainRoom {
		l.judge(p, "back from the side room", want, got)
		return
	}

	l.note("%s is moved to the side room: %s", p.name, got.outcome)
	if got.outcome != getsIn {
		l.t.Fatalf("the move of %s to the side room: %s", p.name, got.detail)
	}
	p.client, got.client.who = got.client, p
	p.moved, p.movedAt, p.client.lastProbe = true, time.Now(), len(l.probes)-1
}

func (l *meetingsLab) followMove(moving context.Context, c *meetingClient, n *spanlab.Node) attempt {
	if c.way == byPhone {
		return attempt{outcome: getsIn, client: c}
	}

	for moving.Err() == nil {
		time.Sleep(100 * time.Millisecond)
		if _, hasEnded := c.ended(); hasEnded {
			return l.dialLiveKit(n, c.latestToken())
		}
	}
	return attempt{detail: "the client was not told to move"}
}

// rejoinLiveKit is a full reconnect with the latest token. Without one, the server ends a session that has no media after 30 s.
func (l *meetingsLab) rejoinLiveKit(p *attendee) {
	former := p.client
	former.drop()
	l.checkProbes(former)

	got := l.dialLiveKit(l.anyNode(), former.latestToken())
	if !p.moved {
		l.judge(p, "with its refresh token", getsIn, got)
		return
	}

	if got.client == nil {
		l.t.Fatalf("%s cannot return to the side room: %s", p.name, got.detail)
	}
	p.client, got.client.who, got.client.lastProbe = got.client, p, former.lastProbe
}

// expel expects the server to end a connection.
func (l *meetingsLab) expel(p *attendee) {
	if p.client.way == byPhone {
		p.client.caller.AwaitBye()
	}
	l.keepListening(p.client)
	l.disconnect(p, time.Now(), time.Now())
}

func (l *meetingsLab) keepListening(c *meetingClient) {
	if c.lastProbe == 0 {
		c.lastProbe = len(l.probes) - 1
	}
	l.expelled = append(l.expelled, c)
}
