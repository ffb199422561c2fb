package roomrecord

import (
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"maps"
	"strings"

	"github.com/fjord-media/fjord/internal/rules/grant"
)

// Only this file knows the JSON of a peer, and the forms that earlier releases have stored. Each conversion
// changes nothing in its own result, so a peer may pass through it any number of times.

// The JSON has roles and aliases among the mutes, where release 0.10.0 reads them.
var roleMarks = map[Role]string{
	roleHost: "\x00host", roleWaiting: "\x00waiting", rolePromoted: "\x00promoted",
	roleRevoked: "\x00revoked", roleEvicted: "\x00evicted", roleMerged: "\x00merged",
}

const (
	// aliasMark precedes the id of a merged peer.
	aliasMark = "\x00alias "
	// hiddenMark is all that says so of a hidden viewer whose record has passed through release 0.2.0.
	hiddenMark = "\x00hidden"
)

// peerFields is Peer without its methods.
type peerFields Peer

// peerForm is a Peer on a disk, or between nodes.
type peerForm struct {
	peerFields
	// Muted summarizes Mutes. Release 0.10.0 reads it, and release 0.2.0 has stored only the summaries.
	Muted Register[[]string] `json:",omitzero"`
}

// MarshalJSONTo implements jsonv2.MarshalerTo.
func (p Peer) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, new(formOf(p)))
}

// UnmarshalJSONFrom implements jsonv2.UnmarshalerFrom.
func (p *Peer) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	var form peerForm
	err := jsonv2.UnmarshalDecode(d, &form)
	*p = form.peer()
	return err
}

func formOf(p Peer) peerForm {
	if len(p.Roles)+len(p.Aliases.Values) > 0 {
		all := map[string]Switch{}
		maps.Copy(all, p.Mutes.Values)
		for role, r := range p.Roles {
			all[roleMarks[role]] = Switch{At: r.At, Value: r.Value}
		}
		for id, alias := range p.Aliases.Values {
			all[aliasMark+id] = alias
		}
		p.Mutes.Values = all
	}
	return peerForm{peerFields(p), Register[[]string]{p.Mutes.latest(), p.Mutes.enabled()}}
}

func (f *peerForm) peer() Peer {
	p := Peer(f.peerFields)
	expandSummaries(&p, f.Muted)
	takeMarks(&p)

	if why := p.Removed.Value; p.removedByRequest() && why.At == 0 { // release 0.4.0 has stored only the stamp
		dated := *why
		dated.At = p.Removed.At.Time / 1000
		p.Removed.Value = &dated
	}
	explainRestriction(&p)
	return p
}

func expandSummaries(p *Peer, muted Register[[]string]) {
	if p.Grants.empty() {
		p.Grants = grantsOf(p.Permissions)
		p.Grants.Floor = p.Permissions.At
	}
	if !p.Mutes.empty() {
		return
	}

	p.Mutes.Floor = muted.At
	if len(muted.Value) > 0 {
		p.Mutes.Values = map[string]Switch{}
	}
	for _, name := range muted.Value {
		p.Mutes.Values[name] = Switch{At: muted.At, Value: true}
	}
}

// takeMarks leaves only mutes in Mutes. One that does not say who has set it is the backend's, so no end of
// a meeting lifts it.
func takeMarks(p *Peer) {
	if len(p.Mutes.Values) == 0 {
		return
	}

	rest := maps.Clone(p.Mutes.Values)
	for role, mark := range roleMarks {
		if s, isMarked := rest[mark]; isMarked {
			p.Roles.merge(Roles{role: {s.At, s.Value}})
			delete(rest, mark)
		}
	}
	for name, s := range rest {
		if id, isAlias := strings.CutPrefix(name, aliasMark); isAlias {
			p.Aliases.merge(Settings{Values: map[string]Switch{id: s}}, true)
			delete(rest, name)
		}
	}

	if rest[hiddenMark].Value && !p.is(rolePromoted) {
		p.Identity.Value.Hidden = true
	}
	delete(rest, hiddenMark)

	p.Mutes.Values = nil
	if len(rest) > 0 {
		p.Mutes.Values = rest
	}
}

// explainRestriction adds the decisions for which release 0.4.0 has stored only Tokens.Changed. The times of a
// present peer's permissions and attributes tell most of them. What they do not tell outdates all earlier tokens.
func explainRestriction(p *Peer) {
	t := p.Tokens
	isUnexplained := func() bool {
		s := p.decisions().Summary()
		return t.Changed > max(s.Until, s.Outdated)
	}
	if p.Identity.Value.Subject == "" || p.removedByRequest() || !isUnexplained() {
		return
	}

	if p.Visible() {
		for g, name := range grant.Five.Each() {
			p.note(p.decisions().Withdraw(g.If(t.Set[name] != 0), min(t.Set[name], t.Changed)))
		}
		p.note(p.decisions().Restore(p.held()&grant.Five, t.Changed))

		attributes := t.AttributesSet()
		if attributes == t.Issued { // the latest token has them
			attributes--
		}
		p.note(grant.Outdate(min(attributes, t.Changed)))
	}
	if isUnexplained() {
		p.note(grant.Outdate(t.Changed))
	}
}
