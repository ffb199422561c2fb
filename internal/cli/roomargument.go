package cli

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// roomOpener is openRoom or existingRoom.
type roomOpener func(restClient, room.ID) (openedRoom, error)

// runWithRoom runs a command whose only argument is a room.
func runWithRoom(c call, name string, open roomOpener, run func(restClient, openedRoom) error) int {
	if len(c.args) != 1 || strings.TrimSpace(c.args[0]) == "" {
		if len(c.args) > 1 {
			_, _ = fmt.Fprintf(c.stderr, "fjord %s: %v\n", name, invalidRoomID(strings.Join(c.args, " ")))
		}
		_, _ = fmt.Fprintf(c.stderr, "Usage: fjord %s [flags] ROOM\n", name)
		return exitUsage
	}
	return runWithServer(c, name, func(server restClient) error {
		r, err := open(server, room.ID(c.args[0]))
		if err != nil {
			return err
		}

		err = run(server, r)
		if err != nil && r.created {
			discardRoom(server, r.ID)
		}
		return err
	})
}

// discardRoom deletes the room that a failed command has created, unless someone else has begun to use it.
func discardRoom(server restClient, id room.ID) {
	r, found, err := findRoom(server, id)
	isUsed := len(r.Components) > 0 || slices.ContainsFunc(r.Peers, func(p keyedPeer) bool { return p.Status == "connected" })
	if found && !isUsed {
		err = server.ask(http.MethodDelete, r.path(), nil, nil)
	}
	if err != nil {
		server.warn(fmt.Sprintf("the new room %s stays, because %v", id, err))
	}
}

// openedRoom is a room that exists.
type openedRoom struct {
	ID     room.ID
	Config struct {
		VideoCodec           string
		PeerlessPurgeTimeout int
	}
	Peers      []keyedPeer
	Components []struct{}
	created    bool   // by this command
	node       string // the other node that has it, if the server does not route requests
}

func (r openedRoom) path() string { return "/room/" + url.PathEscape(string(r.ID)) }

// openRoom creates a missing room. It looks first, because a draining server still has rooms, and LiveKit's rooms may have any name.
func openRoom(server restClient, id room.ID) (openedRoom, error) {
	r, found, err := findRoom(server, id)
	if found || err != nil {
		return r, err
	}
	if !id.Valid() {
		return r, invalidRoomID(string(id))
	}
	var created struct{ Room openedRoom }
	failed := server.ask(http.MethodPost, "/room", map[string]any{"roomId": id}, &created)
	if failed == nil && created.Room.ID != id {
		server.warn(fmt.Sprintf("the new room's id is %s, because Fishjam's request routing generates all ids", created.Room.ID))
		id = created.Room.ID
	}
	r, found, err = findRoom(server, id) // it may be on another node, or another request may have created it
	switch {
	case found:
		r.created = failed == nil
		return r, nil
	case failed != nil:
		return r, failed
	case err != nil:
		return r, err
	}
	return r, fmt.Errorf("the room %s was deleted right after its creation", id)
}

func existingRoom(server restClient, id room.ID) (openedRoom, error) {
	r, found, err := findRoom(server, id)
	if !found && err == nil {
		err = fmt.Errorf("there is no room %q", id)
	}
	return r, err
}

func findRoom(server restClient, id room.ID) (r openedRoom, found bool, err error) {
	r.ID = id
	err = server.ask(http.MethodGet, r.path(), nil, &r)
	refused, ok := errors.AsType[*refusalError](err)
	if ok && (refused.status == http.StatusNotFound || strings.HasPrefix(refused.text, "Invalid room ID")) {
		r.node = refused.node
		return r, r.node != "", nil
	}
	return r, err == nil, err
}

// invalidRoomID suggests the id that the dashboard would make of a name. The commands do not use it
// unasked, because two names can give the same id.
func invalidRoomID(name string) error {
	const rule = "a room's id may contain only letters (a to z, A to Z), digits, hyphens and underscores"
	unaccented := strings.Map(func(r rune) rune {
		if unicode.IsMark(r) {
			return -1
		}
		return r
	}, norm.NFKD.String(name))
	words := strings.FieldsFunc(unaccented, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) && r != '_' && r != '-' })
	if id := room.ID(strings.Join(words, "-")); id.Valid() {
		return fmt.Errorf("%s, so write %s instead of %q", rule, id, name)
	}
	return fmt.Errorf("%s, unlike %q", rule, name)
}

// publicURL gives an address in a response the scheme with which clients reach the server.
func publicURL(server restClient, address string) string {
	address = strings.TrimPrefix(address, "http://")
	if strings.HasPrefix(address, "https://") {
		return address
	}
	return diagnostics.PublicURL(server.cfg, address)
}

// withoutWildcard puts localhost in place of 0.0.0.0 or ::, which a server without FJ_HOST advertises if it listens on all addresses.
func withoutWildcard(link string) string {
	u, err := url.Parse(link)
	if err != nil || !net.ParseIP(u.Hostname()).IsUnspecified() {
		return link
	}
	return strings.Replace(link, strings.TrimSuffix(u.Host, ":"+u.Port()), "localhost", 1)
}

// noteIfLocal says that other devices cannot use a URL that the server has returned.
func noteIfLocal(c call, link string) {
	u, err := url.Parse(link)
	switch {
	case err != nil:
	case withoutWildcard(link) != link:
		_, _ = fmt.Fprintln(c.stderr, "note: the server does not know its public address, so this output has localhost, which only this machine can reach. "+
			"For other devices, set FJ_HOST on the server. Their browsers allow the camera and the microphone only over HTTPS: see FJ_DOMAIN, or docs/start/install.md in the manual.")
	case ipscope.IsLoopbackHost(u.Hostname()):
		_, _ = fmt.Fprintf(c.stderr, "note: only this machine can reach %s. For other devices, follow \"Try it from your phone\" in the manual (docs/start/install.md).\n", u.Hostname())
	}
}
