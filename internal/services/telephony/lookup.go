package telephony

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component/sip"
)

// The terms by which calls find trunks and rules. Those that end in a colon are followed by a value.
const (
	termNumber    = "number:"
	termCaller    = "caller:"
	termTrunk     = "trunk:"
	termAccount   = "account:"
	termAnyCall   = "any"
	termRegisters = "registers"
)

// NormalNumber is equal for all spellings of a number, also without the + that many providers omit.
// It is "" for a text that is neither a number nor a SIP user.
func NormalNumber(text string) string {
	const plainDigits = 15 // as E.164 allows
	digits := strings.TrimPrefix(text, "+")
	if len(digits) <= plainDigits && strings.Trim(digits, "0123456789") == "" {
		return digits
	}
	user, _ := sip.User(text)
	return strings.TrimPrefix(user, "+")
}

// NormalAddress is equal for all spellings of an IP address or a CIDR range. It is "" for any other text.
func NormalAddress(text string) string {
	prefix, err := prefixOf(text)
	if err != nil {
		return ""
	}
	return prefix.Masked().String()
}

func sameNumber(a, b string) bool { return sharesNumber([]string{a}, []string{b}) }

func sharesNumber(a, b []string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	shorter := map[string]bool{}
	for _, number := range a {
		shorter[NormalNumber(number)] = true
	}
	delete(shorter, "")
	return len(shorter) > 0 && slices.ContainsFunc(b, func(number string) bool { return shorter[NormalNumber(number)] })
}

func numberTerms(prefix string, numbers ...string) (terms []string) {
	for _, number := range numbers {
		if normal := NormalNumber(number); normal != "" {
			terms = append(terms, prefix+normal)
		}
	}
	return terms
}

// callTerms are those of the calls that a trunk takes. Trunks that conflict share one.
func (t Trunk) callTerms() []string {
	if t.Direction != Inbound {
		return nil
	}
	terms := numberTerms(termNumber, t.calledAs()...)
	if len(t.Numbers) == 0 {
		terms = append(terms, termAnyCall)
	}
	if t.Register {
		terms = append(terms, termAccount+t.account())
	}
	return terms
}

// Terms implements sharedrecord.Indexed.
func (s storedTrunk) Terms() []string {
	if s.Register {
		return append(s.callTerms(), termRegisters)
	}
	return s.callTerms()
}

// Terms implements sharedrecord.Indexed. A call must match all lists of a rule, so the terms of one
// list suffice. Rules that conflict share a term.
func (r Rule) Terms() []string {
	switch {
	case len(r.Callers) > 0:
		return numberTerms(termCaller, r.Callers...)
	case len(r.Numbers) > 0:
		return numberTerms(termNumber, r.Numbers...)
	case len(r.TrunkIDs) > 0:
		return numberTerms(termTrunk, r.TrunkIDs...)
	}
	return []string{termAnyCall}
}

// trunksCalledAs returns the inbound trunks that have a number, the oldest first.
func (s *Service) trunksCalledAs(number string) []Trunk {
	return opened(s.trunks.Having(numberTerms(termNumber, number)...))
}

// trunksFor returns the trunks that have the called number (see calledNumber), or else those without
// numbers, the oldest first.
func (s *Service) trunksFor(i *sip.Invite) []Trunk {
	for _, called := range i.To {
		if trunks := s.trunksCalledAs(called); len(trunks) > 0 {
			return trunks
		}
	}
	return opened(s.trunks.Having(termAnyCall))
}

// rulesFor returns a superset of the rules that a call matches, the oldest first.
func (s *Service) rulesFor(trunk Trunk, i *sip.Invite) []Rule {
	return s.rules.Having(slices.Concat(
		numberTerms(termCaller, i.From), numberTerms(termNumber, i.To...), numberTerms(termTrunk, trunk.ID), []string{termAnyCall},
	)...)
}
