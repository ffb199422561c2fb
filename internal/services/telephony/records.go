package telephony

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// The directions of trunks and calls.
const (
	Inbound  = "inbound"
	Outbound = "outbound"
)

const (
	maxPIN = 16
	// maxRecord bounds the JSON of a trunk or a rule, which every node keeps in memory.
	maxRecord = 64 << 10
)

var pinForm = regexp.MustCompile(fmt.Sprintf(`^[0-9]{0,%d}$`, maxPIN))

// Trunk is an account at a provider, for one direction. Its JSON is stored, and is that of REST.
type Trunk struct {
	ID        string `json:"id"`
	Direction string `json:"direction"`
	Name      string `json:"name,omitempty"`
	Metadata  string `json:"metadata,omitempty"`
	// Numbers are those that callers dial, or those from which calls come.
	Numbers  []string `json:"numbers,omitempty"`
	Username string   `json:"username,omitempty"`
	Password string   `json:"password,omitempty"`

	AllowedAddresses []string `json:"allowedAddresses,omitempty"`
	AllowedCallers   []string `json:"allowedCallers,omitempty"`
	MaxCallSeconds   int      `json:"maxCallSeconds,omitempty"`

	Address   string            `json:"address,omitempty"`
	Transport string            `json:"transport,omitempty"`
	Headers   map[string]string `json:"headers,omitempty"`

	Features
}

// Features are the fields that the formats telephony-2 and telephony-3 have packed.
type Features struct {
	HeaderMapping
	// Register makes the trunk an account at the registrar in Address.
	Register        bool           `json:"register,omitempty"`
	MediaEncryption sip.Encryption `json:"mediaEncryption,omitempty"`

	AuthUsername           string `json:"authUsername,omitempty"`
	CertificateFingerprint string `json:"certificateFingerprint,omitempty"`
}

// Rule gives callers their room. Its JSON is stored, and is that of REST.
type Rule struct {
	ID       string `json:"id"`
	Name     string `json:"name,omitempty"`
	Metadata string `json:"metadata,omitempty"`
	// An empty one of these lists matches all.
	TrunkIDs []string `json:"trunkIds,omitempty"`
	Numbers  []string `json:"numbers,omitempty"`
	Callers  []string `json:"callers,omitempty"`
	PIN      string   `json:"pin,omitempty"`

	// Either Room or RoomPrefix is set. With the latter, each caller gets a new room.
	Room       string          `json:"roomId,omitempty"`
	RoomPrefix *string         `json:"roomPrefix,omitempty"`
	CreateRoom bool            `json:"createRoom,omitempty"`
	RoomConfig json.RawMessage `json:"roomConfig,omitempty"`

	HidePhoneNumber bool              `json:"hidePhoneNumber,omitempty"`
	Attributes      map[string]string `json:"attributes,omitempty"`
	// Salt keeps a hidden number from being found by hashing all numbers.
	Salt string `json:"salt,omitempty"`
}

func newID(prefix string) string { return prefix + rand.Text()[:12] }

func checkSize(record any) error {
	if text, _ := json.Marshal(record); len(text) > maxRecord { // plain data
		return invalid("a record may have %d bytes", maxRecord)
	}
	return nil
}

func checkNumbers(lists ...[]string) error {
	for _, n := range slices.Concat(lists...) {
		if _, err := sip.User(n); err != nil {
			return invalid("%.64q is not a phone number", n)
		}
	}
	return nil
}

// HasNumber reports whether one of the numbers is the trunk's, in any spelling. A trunk without numbers has all.
func (t Trunk) HasNumber(numbers []string) bool { return allows(t.Numbers, numbers...) }

func allows(list []string, numbers ...string) bool {
	return len(list) == 0 || sharesNumber(list, numbers)
}

func prefixOf(text string) (netip.Prefix, error) {
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Prefix(ip.BitLen())
	}
	return netip.ParsePrefix(text)
}

func (t Trunk) outgoing() sip.Outgoing {
	if t.MediaEncryption == sip.RequireEncryption {
		t.Transport = cmp.Or(t.Transport, "tls")
	}
	return sip.Outgoing{
		Address: t.Address, Transport: t.Transport, Username: t.Username, Password: t.Password, Headers: t.Headers, AsUser: t.Register, Encryption: t.MediaEncryption,
		AuthUsername: t.AuthUsername, Fingerprint: t.CertificateFingerprint,
	}
}

func (t Trunk) inbound() sip.Inbound {
	in := sip.Inbound{Username: t.Username, Password: t.Password, Networks: t.networks(), Encryption: t.MediaEncryption}
	if t.Register {
		in.Registrar = new(t.outgoing())
	}
	return in
}

// calledAs are the numbers of an inbound trunk. A registrar sends calls to the username.
func (t Trunk) calledAs() []string {
	if t.Register {
		return append(slices.Clip(t.Numbers), t.Username)
	}
	return t.Numbers
}

func (t Trunk) networks() (networks []netip.Prefix) {
	for _, text := range t.AllowedAddresses {
		prefix, _ := prefixOf(text) // it was checked
		networks = append(networks, prefix)
	}
	return networks
}

func isEncryption(e sip.Encryption) bool {
	return e == sip.Plain || e == sip.AllowEncryption || e == sip.RequireEncryption
}

func (t Trunk) check() error {
	switch {
	case t.Direction != Inbound && t.Direction != Outbound:
		return invalid("the direction must be inbound or outbound")
	case !isEncryption(t.MediaEncryption):
		return invalid("mediaEncryption must be allow or require")
	case t.Headers[telephony2.key] != "":
		return invalid("the header %q is reserved", telephony2.key)
	case t.Headers[telephony3.key] != "":
		return invalid("the header %q is reserved", telephony3.key)
	case t.Register && (t.Address == "" || t.Username == "" || t.Password == ""):
		return invalid("a trunk that registers needs an address, a username and a password")
	case t.Direction == Outbound && len(t.Numbers) == 0 && !t.Register:
		return invalid("an outbound trunk needs a number")
	case t.Direction == Outbound && len(t.AllowedAddresses)+len(t.AllowedCallers) > 0:
		return invalid("only an inbound trunk has allowed addresses or callers")
	case t.Direction == Outbound && t.Address == "":
		return invalid("an outbound trunk needs the provider's address")
	case t.Direction == Outbound || t.Register:
		if err := t.outgoing().Check(); err != nil {
			return invalid("%v", err)
		}
	case t.Address != "":
		return invalid("an inbound trunk has allowed addresses instead of an address, unless it registers")
	case (t.Username == "") != (t.Password == ""):
		return invalid("an inbound trunk needs both a username and a password, or neither")
	case len(t.Numbers)+len(t.AllowedAddresses) == 0 && t.Password == "":
		return invalid("an inbound trunk needs numbers, allowed addresses or a password")
	}
	for _, address := range t.AllowedAddresses {
		if _, err := prefixOf(address); err != nil {
			return invalid("%.64q is not an IP address or a CIDR range", address)
		}
	}
	return cmp.Or(checkNumbers(t.Numbers, t.AllowedCallers), t.HeaderMapping.check(), checkSize(t))
}

// CheckSource refuses an inbound trunk that any host can call through, unless its addresses say so.
// LiveKit's service must accept such a trunk.
func (t Trunk) CheckSource() error {
	if t.Direction == Inbound && len(t.AllowedAddresses) == 0 && t.isOpen() {
		return invalid(`an inbound trunk needs allowedAddresses, a password or register; "allowedAddresses":["0.0.0.0/0"] lets any host call`)
	}
	return nil
}

// isOpen reports whether any host can call through an inbound trunk, and so claim any caller's number.
func (t Trunk) isOpen() bool {
	allowsAll := slices.ContainsFunc(t.networks(), func(p netip.Prefix) bool { return p.Bits() == 0 })
	if t.Register { // its allowed addresses need no password
		return allowsAll
	}
	return t.Password == "" && (allowsAll || len(t.AllowedAddresses) == 0)
}

// CheckEffects refuses a field that is set, but has no effect. LiveKit's service must accept such a trunk.
func (t Trunk) CheckEffects() error {
	fields := t.withoutEffect()
	if len(fields) > 0 {
		return invalid("'%.100s' has no effect on this %s trunk", fields[0], t.Direction)
	}
	return nil
}

func (t Trunk) withoutEffect() (fields []string) {
	if t.Direction == Outbound && t.MaxCallSeconds != 0 {
		fields = append(fields, "maxCallSeconds")
	}
	if t.Direction == Inbound && t.Transport != "" && !t.Register {
		fields = append(fields, "transport")
	}
	if t.Direction == Inbound && t.AuthUsername != "" && !t.Register {
		fields = append(fields, "authUsername")
	}
	if t.Direction == Inbound && t.CertificateFingerprint != "" && !t.Register {
		fields = append(fields, "certificateFingerprint")
	}
	if t.Direction == Inbound && len(t.Headers) > 0 {
		fields = append(fields, "headers")
	}
	return append(fields, t.ignored()...)
}

// conflicts reports whether a call could not choose between two valid trunks. One with numbers precedes one without.
func (t Trunk) conflicts(o Trunk) bool {
	if t.Register || o.Register { // a registrar's calls go to its trunk first
		return t.ID != o.ID && t.Direction == Inbound && o.Direction == Inbound && t.Register == o.Register && t.account() == o.account()
	}
	theirs := o.networks()
	sharesAddress := slices.ContainsFunc(t.networks(), func(ours netip.Prefix) bool { return slices.ContainsFunc(theirs, ours.Overlaps) })
	return t.ID != o.ID && t.Direction == Inbound && o.Direction == Inbound && t.Username == o.Username &&
		(len(t.Numbers)+len(o.Numbers) == 0 || sharesNumber(t.Numbers, o.Numbers)) &&
		(len(t.AllowedCallers) == 0 || allows(o.AllowedCallers, t.AllowedCallers...)) &&
		(len(t.AllowedAddresses) == 0 || len(o.AllowedAddresses) == 0 || sharesAddress)
}

// PutTrunk creates a trunk, or replaces the one with its id. If two nodes accept conflicting trunks at
// the same time, calls follow the older one.
func (s *Service) PutTrunk(ctx context.Context, t Trunk) (Trunk, error) {
	if err := t.check(); err != nil {
		return t, err
	}
	if t.ID != "" {
		return s.UpdateTrunk(ctx, t.ID, t.Direction, func(Trunk) Trunk { return t })
	}
	s.trunks.RefreshHaving(ctx, t.callTerms()...) // another node may have one that conflicts
	return s.writeTrunk(ctx, newID("ST_"), func() (Trunk, error) { return t, nil })
}

// UpdateTrunk is PutTrunk for the result of change, which sees all earlier updates at this node. That
// function is called more than once.
func (s *Service) UpdateTrunk(ctx context.Context, id, direction string, change func(Trunk) Trunk) (Trunk, error) {
	silent := s.trunks.RefreshForChange(ctx, id, func(old storedTrunk) []string { return change(old.Trunk).callTerms() })
	return s.writeTrunk(ctx, id, func() (Trunk, error) {
		old, err := current(s.trunks, id, ErrNoTrunk, silent)
		if err != nil {
			return Trunk{}, err
		}
		if old.Direction != direction {
			return Trunk{}, ErrNoTrunk
		}
		t := change(old.Trunk)
		t.ID = id
		return t, t.check()
	})
}

// writeTrunk stores the result of decide, unless it conflicts with another trunk.
func (s *Service) writeTrunk(ctx context.Context, id string, decide func() (Trunk, error)) (t Trunk, _ error) {
	defer s.registrar.nudge()
	err := s.trunks.Change(ctx, id, func() (_ storedTrunk, err error) {
		t, err = decide()
		if err != nil {
			return storedTrunk{}, err
		}
		t.ID = id
		rivals := opened(s.trunks.Having(t.callTerms()...))
		if at := slices.IndexFunc(rivals, t.conflicts); at >= 0 {
			return storedTrunk{}, invalid("the trunk %s takes the same calls", rivals[at].ID)
		}
		return storedTrunk{t}, nil
	})
	return t, stored(err)
}

func stored(err error) error {
	if errors.Is(err, sharedrecord.ErrFull) {
		return invalid("a cluster may have %d such records", sharedrecord.MaxRows)
	}
	return err
}

func find[V any](ctx context.Context, table sharedrecord.Table[V], id string, missing error) (V, error) {
	value, found, silent := table.Find(ctx, id)
	if found {
		return value, nil
	}
	return value, unlessSilent(missing, silent)
}

// current is find after a Refresh to which some nodes were silent. They matter only if this node has never had the record.
func current[V any](table sharedrecord.Table[V], id string, missing error, silent []string) (V, error) {
	value, found := table.Get(id)
	switch {
	case found:
		return value, nil
	case id == "" || len(table.Local(sharedrecord.Selection{ID: id})) > 0:
		return value, missing
	}
	return value, unlessSilent(missing, silent)
}

func unlessSilent(missing error, silent []string) error {
	if len(silent) > 0 {
		return fmt.Errorf("%s may have it: %w", strings.Join(silent, ", "), room.ErrUnreachable)
	}
	return missing
}

// Trunk finds one of a direction. ErrNoTrunk.
func (s *Service) Trunk(ctx context.Context, id, direction string) (Trunk, error) {
	t, err := find(ctx, s.trunks, id, ErrNoTrunk)
	if err == nil && t.Direction != direction {
		err = ErrNoTrunk
	}
	return t.Trunk, err
}

// Trunks lists those of the cluster.
func (s *Service) Trunks(ctx context.Context) []Trunk { return opened(s.trunks.List(ctx)) }

// DeleteTrunk ends no call.
func (s *Service) DeleteTrunk(ctx context.Context, id string) error {
	_, err := find(ctx, s.trunks, id, ErrNoTrunk)
	return cmp.Or(s.trunks.Delete(ctx, id), err)
}

// conflicts reports whether a call could not choose between two rules.
func (r Rule) conflicts(o Rule) bool {
	overlap := func(a, b []string) bool { return len(a)+len(b) == 0 || sharesNumber(a, b) }
	return r.ID != o.ID && r.PIN == o.PIN && overlap(r.TrunkIDs, o.TrunkIDs) && overlap(r.Numbers, o.Numbers) && overlap(r.Callers, o.Callers)
}

func (s *Service) checkRule(r Rule) error {
	name := r.Room
	if r.RoomPrefix != nil {
		name = *r.RoomPrefix + strings.Repeat("_", maxRoomSuffix)
	}
	_, tooLarge := livekit.Profile{}.With("", r.Metadata, r.Attributes)
	switch err := cmp.Or(s.options.Rooms.Check(name, r.RoomConfig), tooLarge); {
	case (r.Room == "") == (r.RoomPrefix == nil):
		return invalid("a rule needs either a room or a prefix for new rooms")
	case !pinForm.MatchString(r.PIN):
		return invalid("a PIN has only digits, and at most %d", maxPIN)
	case err != nil:
		return invalid("%v", err)
	}
	return cmp.Or(checkNumbers(r.Numbers, r.Callers), checkSize(r))
}

// CheckTrunks refuses a rule that no call can match, because it names another than an inbound trunk.
func (s *Service) CheckTrunks(ctx context.Context, r Rule) error {
	for _, id := range r.TrunkIDs {
		if _, err := s.Trunk(ctx, id, Inbound); errors.Is(err, ErrNoTrunk) {
			return invalid("%.64q is not the id of an inbound trunk", id)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// AddRule refuses a rule with the trunk, the numbers and the PIN of another. If two nodes accept such
// rules at the same time, calls follow the older one.
func (s *Service) AddRule(ctx context.Context, r Rule) (Rule, error) {
	r.ID, r.Salt = newID("SDR_"), rand.Text()
	if err := s.checkRule(r); err != nil {
		return r, err
	}
	s.rules.RefreshHaving(ctx, r.Terms()...) // another node may have one that conflicts
	return s.writeRule(ctx, r.ID, func() (Rule, error) { return r, nil })
}

// UpdateRule is AddRule for the result of change, which is called as in UpdateTrunk. The rule
// keeps its id, and hidden numbers keep their identities.
func (s *Service) UpdateRule(ctx context.Context, id string, change func(Rule) (Rule, error)) (Rule, error) {
	silent := s.rules.RefreshForChange(ctx, id, func(old Rule) []string {
		r, _ := change(old) // writeRule reports the error
		return r.Terms()
	})
	return s.writeRule(ctx, id, func() (Rule, error) {
		old, err := current(s.rules, id, ErrNoRule, silent)
		if err != nil {
			return old, err
		}
		r, err := change(old)
		if err != nil {
			return r, err
		}
		r.ID, r.Salt = old.ID, old.Salt
		return r, s.checkRule(r)
	})
}

// writeRule stores the result of decide, unless it conflicts with another rule.
func (s *Service) writeRule(ctx context.Context, id string, decide func() (Rule, error)) (r Rule, _ error) {
	err := s.rules.Change(ctx, id, func() (_ Rule, err error) {
		r, err = decide()
		if err != nil {
			return r, err
		}
		rivals := s.rules.Having(r.Terms()...)
		if at := slices.IndexFunc(rivals, r.conflicts); at >= 0 {
			return r, invalid("the rule %s has the same trunk, numbers and PIN", rivals[at].ID)
		}
		return r, nil
	})
	return r, stored(err)
}

// Rules lists those of the cluster.
func (s *Service) Rules(ctx context.Context) []Rule { return s.rules.List(ctx) }

// DeleteRule returns the rule. It ends no call.
func (s *Service) DeleteRule(ctx context.Context, id string) (Rule, error) {
	r, err := find(ctx, s.rules, id, ErrNoRule)
	return r, cmp.Or(s.rules.Delete(ctx, id), err)
}
