package forward

import "encoding/json"

// Description is a track as another node learns it. It crosses as JSON: fields may be added, but not renamed.
type Description struct {
	Label     uint32
	ID        string
	Kind      Kind
	Codec     string
	ClockRate int
	FMTP      string
	Source    string
	MutedBy   MutedBy
	Metadata  json.RawMessage
	RIDs      []string
	Disabled  []string
	Cached    bool   `json:",omitzero"` // its node sends the keyframe cache on request
	Lineage   uint64 `json:",omitzero"`

	Encrypted bool      `json:",omitzero"`
	Audience  *Audience `json:",omitzero"`

	// Backup is the same track in another codec.
	Backup *Description `json:",omitzero"`
}

func describeConfig(c TrackConfig) Description {
	d := Description{
		ID: c.ID, Kind: c.Kind, Codec: c.Codec, ClockRate: c.ClockRate, FMTP: c.FMTP, Source: c.Source, RIDs: c.RIDs, Metadata: RawJSON(nil),
		Encrypted: c.Encrypted, Audience: c.Audience,
	}
	if c.backup != nil {
		d.Backup = describeBackup(*c.backup, 0)
	}
	return d
}

// Describe returns the current description of a track, without a label.
func Describe(t *Track) Description {
	r := describeConfig(t.config)
	r.MutedBy, r.Metadata, r.Disabled, r.Cached, r.Lineage = t.MutedBy(), RawJSON(t.Metadata()), t.Disabled(), t.caches(), t.lineage
	r.Audience = t.audience.Load()
	if t.backup != nil {
		r.Backup = describeBackup(t.backup.config, t.backup.lineage)
	}
	return r
}

// Config is the configuration of a track that continues the described one.
func (n *Node) Config(d Description) TrackConfig {
	c := TrackConfig{
		ID: d.ID, Kind: d.Kind, Codec: d.Codec, Metadata: n.Metadata(d.Metadata), Source: d.Source, MutedBy: d.MutedBy,
		Encrypted: d.Encrypted, Audience: d.Audience,
		ClockRate: d.ClockRate, FMTP: d.FMTP, RIDs: d.RIDs, CacheKeyFrame: d.Cached, lineage: d.Lineage,
	}
	if d.Backup != nil {
		return WithBackup(c, n.Config(*d.Backup))
	}
	return c
}

// Placeholder makes a track without packets. It records what a client that has moved here knows of
// a track, until the real one replaces it.
func (n *Node) Placeholder(owner string, d Description) *Track {
	t := n.NewTrack(owner, n.Config(d), true, func(int) {})
	for _, rid := range d.Disabled {
		t.toggle(rid, true)
	}
	return t
}
