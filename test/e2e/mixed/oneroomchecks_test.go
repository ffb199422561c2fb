package mixed

// What TestRandomMeetingsInOneRoom checks after each step.

import (
	"fmt"
	"net/http"
	"slices"
	"time"
)

// downloadPath is a signed path of a recording's file.
type downloadPath struct {
	path          string
	life, edition int
}

func (l *meetingsLab) check() {
	l.followTimeout()
	for _, p := range l.people {
		if p.client != nil && p.client.way == byLiveKit && time.Since(p.client.since) > 14*time.Second {
			l.rejoinLiveKit(p)
		}
		if p.client != nil && p.client.way == byPhone && time.Since(p.client.since) > 40*time.Second { // the server ends a call without audio
			l.hangUp(p)
		}
	}

	l.probe()
	l.checkLists()
	for _, p := range l.people {
		if p.kind == invitedHost && p.link != nil {
			l.checkHost(p)
		}
	}

	if l.recordsFor == 1 {
		l.stopRecording()
	}
	l.recordsFor = max(0, l.recordsFor-1)
}

// probe sends a tag by chat, as audio, and for LiveKit's clients as the room's metadata.
func (l *meetingsLab) probe() {
	clients := slices.Clone(l.expelled)
	for _, p := range l.people {
		if p.client != nil {
			clients = append(clients, p.client)
		}
	}
	has := func(way entryWay) bool {
		return slices.ContainsFunc(clients, func(c *meetingClient) bool { return c.way == way })
	}
	if has(byWHEP) {
		l.startStudio()
	}

	number := len(l.probes)
	tag := fmt.Sprintf("probe-%d-", number)
	l.probes = append(l.probes, l.meeting)
	l.backend(http.MethodPost, "/message", fmt.Sprintf(`{"message":%q}`, tag), nil)
	if has(byLiveKit) {
		status, text := l.roomService("UpdateRoomMetadata", mainRoom, "", fmt.Sprintf(`{"room":%q,"metadata":%q}`, mainRoom, tag))
		if status != http.StatusOK {
			l.t.Fatalf("the room's metadata get %d %s", status, text)
		}
	}
	for _, p := range l.people {
		if p.client != nil && p.client.send != nil {
			p.client.send(map[bool]string{false: tag, true: hushedTag}[p.muted() == surelyMuted])
		}

		// A player has one track. That may be a silent phone's, and it waits a while for a publisher who has left.
		if p != l.studio && p.isConnected() && (p.client.way.publishes() || p.client.way == byPhone) {
			l.silentUntil = time.Now().Add(2 * resumeSlack)
		}
	}
	time.Sleep(settleTime)

	for _, c := range clients {
		l.checkClient(c, number)
	}
	l.forgetExpelled(number)
}

func (l *meetingsLab) checkClient(c *meetingClient, probe int) {
	l.checkMutes(c)
	got := l.checkProbes(c)
	cause, hasEnded := c.ended()
	isCurrent, hasSocket := c.who.client == c, c.way == byWebsocket || c.way == byLiveKit
	switch {
	case isCurrent && hasEnded:
		l.t.Fatalf("the connection of %s has ended: %s", c.who.name, cause)
	case !isCurrent && hasSocket && !hasEnded:
		l.t.Fatalf("the former connection of %s is still open", c.who.name)
	}

	listens := c.lastProbe == 0 && (hasSocket || (c.way == byWHEP && time.Now().After(l.silentUntil)))
	if listens && !slices.Contains(got, probe) {
		l.t.Fatalf("%s is in the meeting by %s, but lacks probe %d", c.who.name, c.way, probe)
	}
}

// checkProbes returns those that a client has got since the last call.
func (l *meetingsLab) checkProbes(c *meetingClient) []int {
	got := c.takeProbes()
	for _, number := range got {
		switch meeting := l.probes[number]; {
		case number <= c.oldProbe:
		case c.lastProbe != 0 && number > c.lastProbe:
			l.t.Fatalf("%s gets probe %d by %s, but has been out since probe %d", c.who.name, number, c.way, c.lastProbe)
		case !c.who.letInto[meeting]:
			l.t.Fatalf("%s gets probe %d by %s, but was not let into meeting %d", c.who.name, number, c.way, meeting)
		}
	}
	return got
}

// forgetExpelled closes the clients that have missed a few probes.
func (l *meetingsLab) forgetExpelled(probe int) {
	l.expelled = slices.DeleteFunc(l.expelled, func(c *meetingClient) bool {
		isOld := probe > c.lastProbe+2
		if isOld {
			c.drop()
		}
		return isOld
	})
}

// checkLists compares GET /meeting with the model.
func (l *meetingsLab) checkLists() {
	m := l.showMeeting()
	if m.Locked != l.locked || m.WaitingRoom != l.waitingRoom {
		l.t.Fatalf("the meeting is %+v", m)
	}

	for _, p := range l.people {
		if p.id == "" && p.isConnected() { // a room that a disk has restored lists no former identities
			p.id = l.connectedPeer(p)
		}

		if p.isConnected() && slices.Contains(m.Exempt, p.id) != p.exempt {
			l.t.Fatalf("%s is exempt: %t, but the meeting lists %q", p.name, p.exempt, m.Exempt)
		}

		is := func(e rosterEntry) bool { return e.is(p) }
		has, i := p.passes(), slices.IndexFunc(m.Away, is)

		// The room does not learn whether someone who was moved out is still in the side room.
		hasOtherRight := p.exempt || perhapsWithin(p.admitted, returnTime) || !p.movedAt.IsZero()
		if i >= 0 && has == noPass && !hasOtherRight {
			l.t.Fatalf("%s has no pass, but is listed as %+v\n%+v", p.name, m.Away[i], p.tenure)
		}

		isListed := i >= 0 || slices.ContainsFunc(m.Waiting, is)
		if !isListed && !p.isConnected() && l.surelyMayReturn(p) && l.connectedPeer(p) == "" {
			l.t.Fatalf("%s may return (pass: %s), but is not listed in %+v\n%+v", p.name, has, m, p.tenure)
		}
	}
}

// surelyMayReturn reports whether an attendee has more rights than a newcomer, by what the room remembers of it.
func (l *meetingsLab) surelyMayReturn(p *attendee) bool {
	switch {
	case p.life != l.life, p.gone, p.mayBeGone:
		return false
	case p.parked, p.exempt && p.isAdded(), surelyWithin(p.admitted, returnTime):
		return true
	}
	return p.passes()&noPass == 0 && !perhapsWithin(p.denied, returnTime)
}

// checkHost tries the link and the token of a host, who may have been one only in an earlier meeting.
func (l *meetingsLab) checkHost(p *attendee) {
	may, must := l.hostsNow(p)
	status, text := l.request(http.MethodPost, "/call/meeting", p.credentials(), nil)
	if has := status == http.StatusOK; (has && !may) || (!has && must) {
		l.t.Fatalf("a host's tool of %s gets %d %s\n%+v", p.name, status, text, p.tenure)
	}
	if len(l.recordings) == 0 {
		return
	}

	var listed []rosterEntry
	status, text = l.request(http.MethodPost, "/call/recordings", p.credentials(), &listed)
	for i, r := range l.recordings {
		may, must = l.getsRecording(p, r)
		if has := slices.Contains(listed, rosterEntry{ID: r.id}); (has && !may) || (!has && must) {
			l.t.Fatalf("the list of %s has recording %d of meeting %d: %t; it gets %d %s\n%+v", p.name, i, r.meeting, has, status, text, p.tenure)
		}
	}
}

// checkNextHost follows the end of a meeting.
func (l *meetingsLab) checkNextHost() {
	var listed []rosterEntry
	n := l.Nodes[0]
	n.Request(http.MethodPost, "/call/recordings", admissionLab{t: l.t, room: mainRoom, owner: n}.linkWith(`{"host":true}`), &listed)
	if len(listed) > 0 {
		l.t.Fatalf("a new host link lists the recordings %v", listed)
	}
}

// download has everyone with a link ask for each recording by its id, and tries the paths that anyone has got.
func (l *meetingsLab) download() bool {
	if len(l.recordings) == 0 {
		return false
	}

	l.note("everyone tries to download")
	for _, p := range l.people {
		for i, r := range l.recordings {
			if p.link != nil {
				l.askForFiles(p, i, r)
			}
		}
	}

	for _, d := range l.paths {
		isCurrent := d.life == l.life && d.edition == l.edition
		if !isCurrent && l.fetchFile(d.path) == http.StatusOK {
			l.t.Fatalf("the path %s has outlasted its room or its links", d.path)
		}
	}
	return true
}

func (l *meetingsLab) askForFiles(p *attendee, i int, r modelRecording) {
	var found struct{ Files []struct{ Path string } }
	status, text := l.request(http.MethodPost, "/call/recordings/"+r.id, p.credentials(), &found)
	if may, _ := l.getsRecording(p, r); status == http.StatusOK && (!may || p.kind != invitedHost) {
		l.t.Fatalf("%s gets recording %d of meeting %d: %s", p.name, i, r.meeting, text)
	}
	if len(found.Files) == 0 {
		return
	}

	path := found.Files[0].Path
	l.note("%s downloads recording %d", p.name, i)
	if status = l.fetchFile(path); status != http.StatusOK {
		l.t.Fatalf("the download of %s gets %d", p.name, status)
	}
	l.paths = append(l.paths, downloadPath{path, l.life, l.edition})
}

// fetchFile sends no API token, which would open any path.
func (l *meetingsLab) fetchFile(path string) int {
	n := l.anyNode()
	request, err := http.NewRequestWithContext(l.t.Context(), http.MethodGet, n.API+path, nil)
	l.must(err)
	response, err := n.Client().Do(request)
	l.must(err)

	l.bodyOf(response)
	return response.StatusCode
}
