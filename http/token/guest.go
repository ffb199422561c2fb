package token

import (
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

// guestKey has {Life, Flags, Name, Edition, Since, Until, Muted} in the payload of a guest's token, which may lack all
// after Flags. The rest is an ordinary peer token.
const guestKey = etf.Atom("guest")

// viewerGuestKey replaces peer_id for a viewer. Clients keep tokens of this form.
const viewerGuestKey = "viewer_guest_id"

// Guest is what the token of an invited guest needs to add its peer.
type Guest struct {
	Life    int64 // as in Invitation
	Chat    bool
	Host    bool
	Viewer  bool
	Muted   bool   // see admit.Entry.JoinsMuted
	Name    string // for the waiting room
	Issued  time.Time
	Edition int64 // as in Invitation
	Since   int64 // likewise
	Until   int64 // when its invitation expires, in Unix seconds
}

// SignGuest is Sign for the guest of an invitation.
func (s *Signer) SignGuest(c Claims, g Guest) string {
	flags := int64(Invitation{Chat: g.Chat, Host: g.Host, Viewer: g.Viewer}.flags())
	key := etf.Atom("peer_id")
	if g.Viewer {
		key = viewerGuestKey
	}
	fields := etf.Tuple{g.Life, flags, []byte(g.Name), g.Edition, g.Since, g.Until}
	if g.Muted {
		fields = append(fields, int64(1))
	}
	return s.current().sign(encodeAs(key, c, g.Issued.UnixMilli(), etf.MapEntry{Key: guestKey, Value: fields}))
}

func readGuest(claims etf.Map, signedAt int64) *Guest {
	fields, _ := field(claims, guestKey).(etf.Tuple)
	if len(fields) < 2 {
		return nil
	}

	number := func(i int) (n int64) {
		if i < len(fields) {
			n, _ = fields[i].(int64)
		}
		return n
	}
	var name []byte
	if len(fields) > 2 {
		name, _ = fields[2].([]byte)
	}

	flags := number(1)
	return &Guest{
		Life: number(0), Chat: flags&flagChat != 0, Host: flags&flagHost != 0, Viewer: flags&flagViewer != 0, Name: string(name),
		Edition: number(3), Since: number(4), Until: number(5), Muted: number(6) != 0, Issued: time.UnixMilli(signedAt),
	}
}
