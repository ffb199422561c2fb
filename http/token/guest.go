package token

import (
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

// guestKey has {Life, Flags, Name}, and an Edition that is not 0, in the payload of a guest's token. The rest
// is an ordinary peer token.
const guestKey = etf.Atom("guest")

// viewerGuestKey replaces peer_id for a viewer. Clients keep tokens of this form.
const viewerGuestKey = "viewer_guest_id"

// Guest is what the token of an invited guest needs to add its peer.
type Guest struct {
	Life    int64 // as in Invitation
	Chat    bool
	Host    bool
	Viewer  bool
	Name    string // for the waiting room
	Issued  time.Time
	Edition int64 // as in Invitation
}

// SignGuest is Sign for the guest of an invitation.
func (s *Signer) SignGuest(c Claims, g Guest) string {
	flags := int64(Invitation{Chat: g.Chat, Host: g.Host, Viewer: g.Viewer}.flags())
	key := etf.Atom("peer_id")
	if g.Viewer {
		key = viewerGuestKey
	}
	fields := etf.Tuple{g.Life, flags, []byte(g.Name)}
	if g.Edition != 0 {
		fields = append(fields, g.Edition)
	}
	return s.current().sign(encodeAs(key, c, g.Issued.UnixMilli(), etf.MapEntry{Key: guestKey, Value: fields}))
}

func readGuest(claims etf.Map, signedAt int64) *Guest {
	fields, _ := field(claims, guestKey).(etf.Tuple)
	if len(fields) < 2 {
		return nil
	}
	life, _ := fields[0].(int64)
	flags, _ := fields[1].(int64)
	var name []byte
	if len(fields) > 2 {
		name, _ = fields[2].([]byte)
	}
	var edition int64
	if len(fields) > 3 {
		edition, _ = fields[3].(int64)
	}
	return &Guest{Life: life, Edition: edition, Chat: flags&flagChat != 0, Host: flags&flagHost != 0, Viewer: flags&flagViewer != 0, Name: string(name), Issued: time.UnixMilli(signedAt)}
}
