package admit

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/grant"
)

// Beside its SubjectKey, an identity has up to three keys for a grant.Summary. Release 0.4.0 has stored
// only the SubjectKey, which alone refuses every token from before a restriction
// once the peer is gone.
const (
	suffixOutdated = "\noutdated"
	suffixUntil    = "\nuntil"
	// suffixGrants has Latest above the bits of Withdrawn, so that the greater value is the later one.
	suffixGrants = "\ngrants"
	grantBits    = 20
)

// ByAge orders revocations, the oldest first.
func ByAge(a, b Revocation[string]) int {
	at := func(r Revocation[string]) int64 {
		if strings.Count(r.Key, "\n") == 2 && strings.HasSuffix(r.Key, suffixGrants) {
			return r.Until >> grantBits
		}
		return r.Until
	}
	return cmp.Compare(at(a), at(b))
}

// Summary returns what the backend has decided about an identity, in this room or an earlier one of its id.
func (d *Deletions) Summary(room, subject string) grant.Summary {
	key := SubjectKey(room, subject)
	s := grant.Summary{Outdated: d.Until(key + suffixOutdated)}
	if packed, until := d.Until(key+suffixGrants), d.Until(key+suffixUntil); packed != 0 && until != 0 {
		s.Withdrawn, s.Until, s.Latest = grant.Set(packed&(1<<grantBits-1)), until, packed>>grantBits
	}
	if ended := d.Until(key); ended > s.Until { // no withdrawal explains it
		s.Outdated = max(s.Outdated, ended)
	}
	return s
}

// Token is what the decisions about an identity need of a token.
type Token struct {
	Room, Subject string
	Issued        int64
	Signed        int64     // see Entry.Signed
	Undated       int64     // see Entry.OwnUndated
	Asks          grant.Set // a result of grant.Effective
}

// Refuses reports whether a token is refused although its identity may have a peer. The room, which
// knows that, refuses further ones.
func (d *Deletions) Refuses(t Token) bool {
	if t.Undated != 0 && d.Until(UndatedKey(t.Room, t.Subject, t.Undated)) != 0 {
		return true
	}
	return t.Issued <= d.Until(SubjectKey(t.Room, t.Subject)) && d.RefusesNewPeer(t)
}

// UndatedKey revokes the tokens of a removed identity that have an Entry.Undated. Its time is that of the removal.
func UndatedKey(room, subject string, undated int64) string {
	return SubjectKey(room, subject) + "\nexp " + strconv.FormatInt(undated, 10)
}

// RefusesNewPeer reports whether a token is refused if its identity has no peer.
func (d *Deletions) RefusesNewPeer(t Token) bool {
	s := d.Summary(t.Room, t.Subject)
	return t.Issued <= s.Outdated || cmp.Or(t.Signed, t.Issued) <= s.Until && t.Asks&s.Withdrawn != 0
}

// PeerEnded takes the time up to which the end of a peer revokes tokens.
func (d *Deletions) PeerEnded(room, subject string, until int64, removed bool) {
	key := SubjectKey(room, subject)
	if removed && until <= d.Until(key+suffixUntil) { // it would pass for that withdrawal
		d.Add(key+suffixOutdated, until)
	}
	d.Add(key, until)
}

// Decided is what a room has recorded about an identity.
type Decided struct {
	Room, Subject string
	Summary       grant.Summary
	Awaited       bool // by a request of the backend, and not by a client's join
}

// Decide adds the decisions of a room. If any is new, it returns the function that sends them to the
// other nodes, and otherwise nil.
func (d *Deletions) Decide(in Decided) (send func(context.Context)) {
	key, s := SubjectKey(in.Room, in.Subject), in.Summary
	var changed []string
	for _, r := range []Revocation[string]{
		{key + suffixOutdated, max(s.Outdated, d.Summary(in.Room, in.Subject).Outdated)}, // before a greater Until hides it
		{key + suffixGrants, s.Latest<<grantBits | int64(s.Withdrawn)},
		{key + suffixUntil, s.Until},
	} {
		if r.Until > d.Until(r.Key) {
			d.Add(r.Key, r.Until)
			changed = append(changed, r.Key)
		}
	}
	if changed == nil {
		return nil
	}
	return func(ctx context.Context) {
		var all run.Parallel
		for _, key := range changed {
			all.Go(func() error { d.Sync(ctx, key); return nil })
		}
		_ = all.Wait()
	}
}
