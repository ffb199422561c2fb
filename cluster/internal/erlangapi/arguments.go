package erlangapi

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

const (
	keyRoomID = etf.Atom("room_id")
	keyPeerID = etf.Atom("peer_id")
)

// maxKey bounds the bytes of a key that is compared, or repeated in an error.
const maxKey = 255

// setters has a function for each key of an argument, by its name in snake case.
type setters map[etf.Atom]func(key etf.Atom, value etf.Term) error

// read calls the setter of each key of a map or keyword list. Keys are atoms or strings, in snake case
// or as REST spells them. The value nil is the same as no key.
func (s setters) read(argument etf.Atom, t etf.Term) error {
	pairs, ok := pairsOf(t)
	_, isList := t.(etf.List)
	if !ok {
		return invalid(argument, "a map or a keyword list")
	}
	seen := map[etf.Atom]bool{}
	for _, e := range pairs {
		key := keyOf(e.Key)
		switch set := s[key]; {
		case set == nil:
			return unknownKey(e.Key)
		case seen[key] && !isList:
			return invalid(key, "given only once")
		case seen[key]: // the first value counts, so that options ++ defaults works
		case e.Value != etf.Term(atomNil):
			if err := set(key, e.Value); err != nil {
				return err
			}
		}
		seen[key] = true
	}
	return nil
}

func pairsOf(t etf.Term) (etf.Map, bool) {
	if list, ok := t.(etf.List); ok {
		return fishjam.Keywords(list)
	}
	pairs, ok := t.(etf.Map)
	return pairs, ok
}

// valueOf is nil for a missing key.
func valueOf(m etf.Map, key etf.Atom) etf.Term {
	if i := slices.IndexFunc(m, func(e etf.MapEntry) bool { return keyOf(e.Key) == key }); i >= 0 {
		return m[i].Value
	}
	return nil
}

// textOf reads a string, an integer, or an atom other than nil, true and false.
func textOf(t etf.Term) (string, bool) {
	switch t := t.(type) {
	case []byte:
		return string(t), true
	case int64:
		return strconv.FormatInt(t, 10), true
	case etf.Atom:
		return string(t), t != atomNil && t != "undefined" && t != "true" && t != "false"
	}
	return "", false
}

// keyOf is "" for a term that cannot be a key.
func keyOf(t etf.Term) etf.Atom {
	name, _ := word(t)
	return etf.Atom(fishjam.SnakeCase(name))
}

// word reads an atom or a short string.
func word(t etf.Term) (string, bool) {
	if b, ok := t.([]byte); ok && len(b) <= maxKey {
		return string(b), true
	}
	atom, ok := t.(etf.Atom)
	return string(atom), ok
}

func unknownKey(key etf.Term) error {
	if _, short := word(key); !short {
		key = etf.Abbreviate(key, maxKey)
	}
	return &reasonError{etf.Tuple{etf.Atom("unknown_key"), key}}
}

// idOf reads an id, or takes it from a map that one of the functions or a notification has supplied.
func idOf(t etf.Term, key etf.Atom) (string, error) {
	if m, ok := t.(etf.Map); ok {
		if t = valueOf(m, key); t == nil {
			t = valueOf(m, "id")
		}
	}
	id, ok := textOf(t)
	if !ok || len(id) > maxLookup {
		return "", invalid(key, "a string of at most 4096 bytes")
	}
	return id, nil
}

// isPeer reports whether t is a result of add_peer, which has an id besides that of its room.
func isPeer(t etf.Term) bool {
	m, _ := t.(etf.Map)
	return valueOf(m, "id") != nil && valueOf(m, keyRoomID) != nil
}

// maxLookup bounds an id that is sent to other nodes. Ids that name their node can exceed room.MaxID.
const maxLookup = 4096

// regionInto reads a string or an atom.
func regionInto(region *string) func(etf.Atom, etf.Term) error {
	return func(key etf.Atom, value etf.Term) (err error) {
		given := value
		if name, ok := word(value); ok {
			given = name
		}
		*region, err = room.ReadRegion(given)
		return invalidAs(key, err)
	}
}

func roomConfig(t etf.Term) (room.Config, error) {
	var cfg room.Config
	// Each key is validated at once, so that an error belongs to it.
	check := func(key etf.Atom) error { return invalidAs(key, cmp.Or(cfg.CheckLimits(), cfg.Validate())) }
	number := func(field **int) func(etf.Atom, etf.Term) error {
		return func(key etf.Atom, value etf.Term) error {
			n, ok := value.(int64)
			if !ok || int64(int(n)) != n {
				return invalid(key, "an integer of at most 64 bits")
			}
			*field = new(int(n))
			return check(key)
		}
	}
	text := func(set func(string)) func(etf.Atom, etf.Term) error {
		return func(key etf.Atom, value etf.Term) error {
			given, ok := textOf(value)
			if !ok || given == "" {
				return invalid(key, "a string that is not empty")
			}
			set(given)
			return check(key)
		}
	}
	flag := func(field *bool) func(etf.Atom, etf.Term) error {
		return func(key etf.Atom, value etf.Term) error {
			given, _ := word(value)
			on, ok := room.ReadBoolean(given)
			if *field = on; !ok {
				return invalid(key, "true or false")
			}
			return nil
		}
	}
	err := setters{
		keyRoomID:                   text(func(id string) { cfg.RoomID = room.ID(id) }),
		"webhook_url":               text(func(url string) { cfg.WebhookURL = &url }),
		"max_peers":                 number(&cfg.MaxPeers),
		"peerless_purge_timeout":    number(&cfg.PeerlessPurgeTimeout),
		"peer_disconnected_timeout": number(&cfg.PeerDisconnectedTimeout),
		"region":                    regionInto(&cfg.Region),
		"persistent":                flag(&cfg.Persistent),
		"locked":                    flag(&cfg.Meeting.Locked),
		"waiting_room":              flag(&cfg.Meeting.WaitingRoom),
		"join_muted":                flag(&cfg.Meeting.JoinMuted),
		"join_muted_above": func(key etf.Atom, value etf.Term) error {
			var size *int
			if err := number(&size)(key, value); err != nil {
				return err
			}
			cfg.Meeting.JoinMutedAbove = *size
			return check(key)
		},
		"video_codec": func(key etf.Atom, value etf.Term) error {
			codec, _ := word(value)
			cfg.VideoCodec = &codec
			return check(key)
		},
	}.read("options", t)
	return cfg, err
}

func peerConfig(t etf.Term) (room.PeerConfig, error) {
	options, permissions, output := map[string]any{}, map[string]any{}, map[string]any{}
	kind := room.PeerWebRTC
	// into stores a value under its REST name, for the validation of package room.
	into := func(object map[string]any, name string) func(etf.Atom, etf.Term) error {
		return func(key etf.Atom, value etf.Term) (err error) {
			object[name], err = requestValue(name, value)
			return invalidAs(key, err)
		}
	}
	var region string
	permissionSetters := setters{}
	for name := range new(room.Permissions).ByName() {
		permissionSetters[etf.Atom(fishjam.SnakeCase(name))] = into(permissions, name)
	}
	nested := setters{
		"subscribe_mode":   into(options, "subscribeMode"),
		"output":           setters{"audio_format": into(output, "audioFormat"), "audio_sample_rate": into(output, "audioSampleRate")}.read,
		"enable_simulcast": into(options, "enableSimulcast"),
		"metadata":         into(options, "metadata"),
		"identity":         into(options, "identity"),
		"attributes":       into(options, "attributes"),
		"exempt":           into(options, "exempt"),
		"hidden":           into(options, "hidden"),
		"region":           regionInto(&region),
		"permissions":      permissionSetters.read,
	}
	all := maps.Clone(nested)
	all[keyOptions] = nested.read // as in REST
	all["type"] = func(key etf.Atom, value etf.Term) error {
		if kind, _ = word(value); kind != room.PeerWebRTC && kind != room.PeerAgent {
			return invalid(key, "webrtc or agent")
		}
		return nil
	}
	err := all.read(keyOptions, t)
	if err != nil {
		return room.PeerConfig{}, err
	}
	cfg, err := room.ReadPeerOptions(options)
	if err != nil {
		return cfg, invalidAs("options", err)
	}
	if cfg.Permissions, err = room.ReadPermissions(permissions); err != nil {
		return cfg, invalidAs("permissions", err)
	}
	if list, ok := options["attributes"].([]any); ok && len(list) == 0 { // an empty keyword list
		delete(options, "attributes")
	}
	if _, err := room.ReadIdentity(options["identity"], nil); err != nil {
		return cfg, invalidAs("identity", err)
	}
	if cfg.Identity, err = room.ReadIdentity(options["identity"], options["attributes"]); err != nil {
		return cfg, invalidAs("attributes", err)
	}
	if err := cfg.ReadHidden(options["hidden"]); err != nil {
		return cfg, invalidAs("hidden", err)
	}
	if err := cfg.ReadExempt(options["exempt"]); err != nil {
		return cfg, invalidAs("exempt", err)
	}
	cfg.Type, cfg.Region, options["output"] = kind, region, output
	err = cfg.ReadSDKOptions(options)
	return cfg, invalidAs("metadata", err)
}

// readAttempt reads the id that the caller has chosen for a new peer, so that a retry finds that peer.
// An identity has the same effect.
func readAttempt(cfg *room.PeerConfig, t etf.Term) (retry bool, err error) {
	err = setters{
		keyPeerID: func(key etf.Atom, value etf.Term) error {
			id, _ := word(value)
			if !room.ID(id).Valid() || len(id) > room.MaxID {
				return invalid(key, "a UUID")
			}
			if cfg.Identity.Subject == "" {
				cfg.GuestID = id
			}
			return nil
		},
		"retry": func(_ etf.Atom, value etf.Term) error {
			retry = etf.Equal(value, etf.Bool(true))
			return nil
		},
	}.read("attempt", t)
	return retry && cfg.GuestID != "", err
}

func removalReason(t etf.Term) (reason string, err error) {
	err = setters{"reason": func(key etf.Atom, value etf.Term) error {
		given, err := requestValue("reason", value)
		if err == nil {
			reason, err = room.ReadRemovalReason(given)
		}
		return invalidAs(key, err)
	}}.read(keyOptions, t)
	return reason, err
}
