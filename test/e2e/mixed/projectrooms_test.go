package mixed

// The routes with which the dashboard lists and changes a project's rooms on all nodes.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type pagedRoom struct {
	Node         string
	Here, Routed bool
	Room         struct{ ID string }
}

type pagedRooms struct {
	Total        int
	Rooms        []pagedRoom
	MissingNodes []nodes.Missing
}

// roomPage asks the first node.
func (l *clinicLab) roomPage(k clinicKey, query string) pagedRooms {
	l.t.Helper()
	return decodeResponse[struct{ Data pagedRooms }](l.t, l.send(l.node(0), k, "GET /cluster/rooms"+query, http.StatusOK)).Data
}

// fillBothNodes creates rooms until each of two nodes has two, and returns their ids, sorted, and one of the second node.
func (l *clinicLab) fillBothNodes(k clinicKey) (ids []string, far string) {
	l.t.Helper()
	for _, n := range l.Nodes {
		other := "/cluster/nodes/" + l.Others(n)[0].Name + "/cordon"
		n.Request(http.MethodPost, other, "", nil)
		for range 2 {
			text := l.send(n, k, "POST /room {}", http.StatusCreated)
			far = decodeResponse[struct{ Data pagedRoom }](l.t, text).Data.Room.ID
			ids = append(ids, far)
		}
		n.Request(http.MethodDelete, other, "", nil)
	}
	return slices.Sorted(slices.Values(ids)), far
}

func TestProjectListsItsRoomsOnAllNodes(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "by id", "spanning"} {
		t.Run(mode, func(t *testing.T) {
			withClinics(t, 2, mode, func(t *testing.T, l *clinicLab) {
				a, b := l.addClinic("clinic-a", ""), l.addClinic("clinic-b", "")
				ids, far := l.fillBothNodes(a.Key)
				l.fillBothNodes(b.Key)
				l.fillBothNodes(clinicKey{})

				for _, k := range []clinicKey{a.Key, l.addKey(a.path(), `{"readOnly":true}`)} {
					page, listed := l.roomPage(k, ""), []string{}
					for _, r := range page.Rooms {
						listed = append(listed, r.Room.ID)
						if r.Here != (r.Node == l.node(0).Name) || r.Routed != (r.Here || mode != "off") {
							t.Errorf("the room is %+v", r)
						}
					}
					if page.Total != len(ids) || !slices.Equal(listed, ids) || len(page.MissingNodes) > 0 {
						t.Errorf("got %+v, want %q", page, ids)
					}
				}
				for query, want := range map[string]int{"?search=clinic-b": 0, "?search=" + far[len(a.ID)+2:]: 1, "?offset=3&limit=1": 4} {
					if page := l.roomPage(a.Key, query); page.Total != want || len(page.Rooms) != min(want, 1) {
						t.Errorf("%s: %+v", query, page)
					}
				}
				streams := l.send(l.node(0), a.Key, "GET /stored-stream", http.StatusOK)
				if strings.Contains(streams, `"ownStreamsOnly":true`) != (mode == "off" || mode == "by id") {
					t.Errorf("the streams are %s", streams)
				}

				resume := l.Freeze(l.node(1), spanlab.Limit)
				defer resume()
				time.Sleep(3 * time.Second)
				if missing := l.roomPage(a.Key, "").MissingNodes; len(missing) != 1 || missing[0].Node != l.node(1).Name {
					t.Errorf("the missing nodes are %+v", missing)
				}
			})
		})
	}
}

func TestProjectChangesOnlyItsRoomsOnAnotherNode(t *testing.T) {
	withClinics(t, 2, "off", func(t *testing.T, l *clinicLab) {
		a, b, near := l.addClinic("clinic-a", ""), l.addClinic("clinic-b", ""), l.node(0)
		reader := l.addKey(a.path(), `{"readOnly":true}`)
		ids, own := l.fillBothNodes(a.Key)
		_, foreign := l.fillBothNodes(b.Key)
		_, ofOperator := l.fillBothNodes(clinicKey{})
		pathOf := func(room string) string { return "/cluster/nodes/" + l.node(1).Name + "/room/" + room }
		if got := l.send(near, a.Key, "GET /room", http.StatusOK); strings.Count(got, `"id":"`+a.ID) != 2 {
			t.Errorf("GET /room has more than this node's part of %q: %s", ids, got)
		}

		addPeer := func(k clinicKey, room string) string {
			text := l.send(near, k, "POST "+pathOf(room)+`/peer {"type":"webrtc"}`, http.StatusCreated, l.node(1).Address)
			return decodeResponse[struct{ Data spanlab.Account }](t, text).Data.Peer.ID
		}
		peers := map[string]string{own: addPeer(a.Key, own), foreign: addPeer(b.Key, foreign), ofOperator: addPeer(clinicKey{}, ofOperator)}
		for _, step := range []struct {
			request string
			status  int
			text    string
		}{
			{`POST ROOM/peer {"type":"webrtc"}`, http.StatusCreated, "token"},
			{`POST ROOM/invitation {"host":true}`, http.StatusCreated, l.node(1).Address + "/call#"},
			{`POST ROOM/revoke_invitations {}`, http.StatusCreated, "hostUrl"},
			{`POST ROOM/message {"message":1}`, http.StatusNoContent, ""},
			{`POST ROOM/peer/PEER/message {"message":1}`, http.StatusConflict, ""},
			{`PATCH ROOM/peer/PEER {"permissions":{"subscribe":false}}`, http.StatusNoContent, ""},
			{`PATCH ROOM/peer/PEER/track/x {"muted":true}`, http.StatusNotFound, "has no track"},
			{`POST ROOM/component {"type":"recording","options":{"format":"mp4"}}`, http.StatusCreated, ""},
			{`DELETE ROOM/component/x`, http.StatusNotFound, "Component"},
			{`DELETE ROOM/peer/PEER`, http.StatusNoContent, ""},
			{`DELETE ROOM`, http.StatusNoContent, ""},
		} {
			in := func(room string) string {
				return strings.NewReplacer("ROOM", pathOf(room), "PEER", peers[room]).Replace(step.request)
			}
			for _, room := range []string{foreign, ofOperator} {
				l.send(near, a.Key, in(room), http.StatusNotFound, fmt.Sprintf("Room %s--%s does not exist", a.ID, room))
			}
			l.send(near, reader, in(own), http.StatusForbidden)
			l.send(near, a.Key, in(own), step.status, step.text)
		}

		l.send(near, b.Key, "POST "+pathOf(foreign)+`/component {"type":"file","options":{"filePath":"x"}}`, http.StatusForbidden)
		l.send(l.node(1), a.Key, "GET /room/"+own, http.StatusNotFound)
		for _, room := range []string{foreign, ofOperator} {
			l.send(l.node(1), clinicKey{}, "GET /room/"+room, http.StatusOK, peers[room], `"components":[]`)
		}
	})
}
