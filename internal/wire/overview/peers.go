package overview

import (
	"cmp"
	"fmt"
	"slices"
)

// Peer is how well media get to and from one peer, by the newest measurement. Shares are
// 0 to 1, times are seconds; what is not known is nil.
type Peer struct {
	Node      string         `json:"node"` // "" without a cluster
	Room      string         `json:"room"`
	RoomName  string         `json:"roomName,omitempty"`
	Peer      string         `json:"peer"`
	Name      string         `json:"name,omitempty"`     // see NameOf
	Verified  bool           `json:"verified,omitempty"` // the backend has set Name
	Quality   string         `json:"quality"`            // PeerGood, PeerFair or PeerBad
	Why       string         `json:"why"`                // of a Quality that is not good
	BitsIn    float64        `json:"bitsIn"`             // bit/s that the peer sends
	BitsOut   float64        `json:"bitsOut"`            // bit/s that it is sent
	LossIn    *float64       `json:"lossIn"`
	LossOut   *float64       `json:"lossOut"`
	RoundTrip *float64       `json:"roundTrip"`
	Jitter    *float64       `json:"jitter"`  // the worst of all its tracks
	Layers    map[string]int `json:"layers"`  // how many pictures it is sent of each simulcast layer
	Path      string         `json:"path"`    // udp, tcp or tls; "" while there is none
	NoMedia   bool           `json:"noMedia"` // there has been no path for its media for more than ten seconds
}

// Qualities of a Peer.
const (
	PeerGood = "good"
	PeerFair = "fair"
	PeerBad  = "bad"
)

// Limit has the values from which a figure is fair, and bad.
type Limit struct {
	Fair float64 `json:"fair"`
	Bad  float64 `json:"bad"`
}

// QualityLimits are the limits between qualities. The dashboard applies them to call reports too.
type QualityLimits struct {
	Loss      Limit `json:"loss"`
	RoundTrip Limit `json:"roundTrip"`
	Jitter    Limit `json:"jitter"`
}

// Retransmissions make up for 3 % of loss without a trace, and participants begin to talk at the
// same time at a quarter of a second.
var limits = QualityLimits{Loss: Limit{0.03, 0.1}, RoundTrip: Limit{0.25, 0.6}, Jitter: Limit{0.05, 0.15}}

// Judge sets Quality and Why.
func (p *Peer) Judge() {
	p.Quality, p.Why = PeerGood, ""
	if p.NoMedia {
		p.Quality, p.Why = PeerBad, "Its media port or ours is blocked."
		return
	}
	for _, c := range []struct {
		value *float64
		Limit
		text   string
		factor float64
	}{
		{p.LossIn, limits.Loss, "%.0f %% of what it sends is lost.", 100},
		{p.LossOut, limits.Loss, "%.0f %% of what it is sent is lost.", 100},
		{p.RoundTrip, limits.RoundTrip, "The round-trip time is %.0f ms.", 1000},
		{p.Jitter, limits.Jitter, "Jitter is %.0f ms.", 1000},
	} {
		quality := PeerGood
		switch {
		case c.value == nil || *c.value < c.Fair:
		case *c.value < c.Bad:
			quality = PeerFair
		default:
			quality = PeerBad
		}
		if qualityRank(quality) < qualityRank(p.Quality) {
			p.Quality, p.Why = quality, fmt.Sprintf(c.text, *c.value*c.factor)
		}
	}
}

func qualityRank(quality string) int {
	return slices.Index([]string{PeerBad, PeerFair, PeerGood}, quality)
}

// WorstFirst orders peers.
func WorstFirst(a, b Peer) int {
	worse := func(a, b bool) int {
		if a == b {
			return 0
		} else if a {
			return -1
		}
		return 1
	}
	return cmp.Or(cmp.Compare(qualityRank(a.Quality), qualityRank(b.Quality)), worse(a.NoMedia, b.NoMedia), cmp.Compare(loss(b), loss(a)),
		cmp.Compare(known0(b.RoundTrip), known0(a.RoundTrip)), cmp.Compare(a.Room, b.Room), cmp.Compare(a.Peer, b.Peer))
}

func loss(p Peer) float64 { return max(known0(p.LossIn), known0(p.LossOut)) }

func known0(v *float64) float64 {
	if v == nil {
		return 0
	}
	return *v
}

// PeerList is what one node answers when it is asked for peers: the worst, and how many
// there are in all.
type PeerList struct {
	Total int    `json:"total"`
	Peers []Peer `json:"peers"`
}

// PeerPage is a part of all nodes' peers, worst first. The lists must have the first
// offset+limit of each node.
func PeerPage(lists []PeerList, offset, limit int) PeerList {
	page := PeerList{Peers: []Peer{}}
	var all []Peer
	for _, l := range lists {
		page.Total += l.Total
		all = append(all, l.Peers...)
	}
	slices.SortFunc(all, WorstFirst)
	from := min(offset, len(all))
	page.Peers = append(page.Peers, all[from:min(from+limit, len(all))]...)
	return page
}
