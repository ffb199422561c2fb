package overview

import (
	"fmt"
	"slices"
	"time"
)

// Qualities of a connection.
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

// QualityLimits are the limits between qualities, for running calls and for reports.
type QualityLimits struct {
	Loss      Limit `json:"loss"`
	RoundTrip Limit `json:"roundTrip"`
	Jitter    Limit `json:"jitter"`
	Silence   Limit `json:"silence"` // a time in which no media can flow
}

// Retransmissions make up for 3 % of loss without a trace, and participants begin to talk at the
// same time at a quarter of a second. A fallback to TCP may take two seconds.
var limits = QualityLimits{Loss: Limit{0.03, 0.1}, RoundTrip: Limit{0.25, 0.6}, Jitter: Limit{0.05, 0.15}, Silence: Limit{3, 10}}

// Limits are those that Rate applies.
func Limits() QualityLimits { return limits }

// Figure names a measure of a connection. Its values are shares from 0 to 1, or seconds. Reports store these names.
type Figure string

// The figures.
const (
	NoMedia   Figure = "noMedia" // 1 while the peer has no path
	LossIn    Figure = "lossIn"
	LossOut   Figure = "lossOut"
	RoundTrip Figure = "roundTrip"
	Jitter    Figure = "jitter"
	Connect   Figure = "connect"
	Outage    Figure = "outage"
	Concealed Figure = "concealed"
	Frozen    Figure = "frozen"
)

func (f Figure) limit() Limit {
	switch f {
	case RoundTrip:
		return limits.RoundTrip
	case Jitter:
		return limits.Jitter
	case Connect, Outage:
		return limits.Silence
	}
	return limits.Loss
}

// Rating is the quality of a connection, and unless that is good, the measurement that has decided it.
// The zero value stands for no measurement.
type Rating struct {
	Quality string    `json:"quality"`
	Figure  Figure    `json:"figure,omitempty"`
	Value   float64   `json:"value,omitempty"`
	At      time.Time `json:"at,omitzero"` // zero for a figure of the whole connection
}

// Rate is the one rule by which running calls and reports are judged.
func Rate(f Figure, value float64) Rating {
	switch limit := f.limit(); {
	case value >= limit.Bad:
		return Rating{Quality: PeerBad, Figure: f, Value: value}
	case value >= limit.Fair:
		return Rating{Quality: PeerFair, Figure: f, Value: value}
	}
	return Rating{Quality: PeerGood}
}

// Poor reports whether the quality is fair or bad.
func (r Rating) Poor() bool { return r.Quality == PeerFair || r.Quality == PeerBad }

// Worse prefers r to another figure of the same quality.
func (r Rating) Worse(other Rating) Rating {
	isHigher := other.Figure == r.Figure && other.Value > r.Value
	if isHigher || qualityRank(other.Quality) < qualityRank(r.Quality) {
		return other
	}
	return r
}

// WorseQuality takes "" for an unknown one.
func WorseQuality(a, b string) string { return Rating{Quality: a}.Worse(Rating{Quality: b}).Quality }

// CompareQualities puts the worse one first.
func CompareQualities(a, b string) int { return qualityRank(a) - qualityRank(b) }

func qualityRank(quality string) int {
	order := []string{PeerBad, PeerFair, PeerGood}
	if i := slices.Index(order, quality); i >= 0 {
		return i
	}
	return len(order)
}

// Why describes a rating of a running call.
func (r Rating) Why() string {
	switch r.Figure {
	case NoMedia:
		return "Its media port or ours is blocked."
	case LossIn:
		return fmt.Sprintf("%.0f %% of what it sends is lost.", r.Value*100)
	case LossOut:
		return fmt.Sprintf("%.0f %% of what it is sent is lost.", r.Value*100)
	case RoundTrip:
		return fmt.Sprintf("The round-trip time is %.0f ms.", r.Value*1000)
	case Jitter:
		return fmt.Sprintf("Jitter is %.0f ms.", r.Value*1000)
	}
	return ""
}
