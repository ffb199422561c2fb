package overview

import (
	"cmp"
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

// Rating judges the newest measurement.
func (p *Peer) Rating() Rating {
	if p.NoMedia {
		return Rate(NoMedia, 1)
	}

	loss := Rate(LossIn, known0(p.LossIn)).Worse(Rate(LossOut, known0(p.LossOut)))
	return loss.Worse(Rate(RoundTrip, known0(p.RoundTrip))).Worse(Rate(Jitter, known0(p.Jitter)))
}

// Judge sets Quality and Why.
func (p *Peer) Judge() {
	r := p.Rating()
	p.Quality, p.Why = r.Quality, r.Why()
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
