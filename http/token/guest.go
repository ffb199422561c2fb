package token

import (
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

// guestKey has {Life, Flags} in the payload of a guest's token. Earlier releases ignore it, and read
// an ordinary peer token.
const guestKey = etf.Atom("guest")

// Guest is what the token of an invited guest needs to add its peer.
type Guest struct {
	Life   int64 // as in Invitation
	Chat   bool
	Issued time.Time
}

// SignGuest is Sign for the guest of an invitation.
func (s *Signer) SignGuest(c Claims, g Guest) string {
	var flags int64
	if g.Chat {
		flags = flagChat
	}
	return s.current().sign(encodeAs("peer_id", c, g.Issued.UnixMilli(), etf.MapEntry{Key: guestKey, Value: etf.Tuple{g.Life, flags}}))
}

func readGuest(claims etf.Map, signedAt int64) *Guest {
	fields, _ := field(claims, guestKey).(etf.Tuple)
	if len(fields) < 2 {
		return nil
	}
	life, _ := fields[0].(int64)
	flags, _ := fields[1].(int64)
	return &Guest{Life: life, Chat: flags&flagChat != 0, Issued: time.UnixMilli(signedAt)}
}
