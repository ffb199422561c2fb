package connection

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// CheckOffer says why the only offer of a publisher or a player cannot work in any
// room. Otherwise it returns the mids of the tracks that the client publishes.
func CheckOffer(sdp string, publishes bool) (mids []string, err error) {
	if sdp == "" {
		return nil, errors.New("it is empty")
	}
	o, err := jsep.ParseOffer(sdp)
	if errors.Is(err, jsep.ErrTooMany) {
		return nil, fmt.Errorf("%w, at most %d are allowed", err, jsep.MaxLines)
	}
	if err != nil {
		return nil, err
	}
	if err := remoteOf(o).Check(); err != nil {
		return nil, err
	}
	direction := jsep.RecvOnly
	if publishes {
		direction = jsep.SendOnly
	}
	if slices.ContainsFunc(o.Lines, func(l jsep.Line) bool { return l.Unbundled && l.Direction == direction && len(l.Codecs) > 0 }) {
		return nil, errors.New("all m-lines must be in one BUNDLE group: set the bundle policy to max-bundle")
	}
	lines := slices.DeleteFunc(o.Lines, func(l jsep.Line) bool {
		return l.Rejected || l.Direction != direction || !isMedia(l)
	})
	switch {
	case len(lines) == 0:
		return nil, fmt.Errorf("it has no audio or video m-line with a mid that is %s or sendrecv", direction)
	case !publishes:
		return nil, nil
	case len(lines) > MaxTracks:
		return nil, fmt.Errorf("it has %d tracks, at most %d are allowed", len(lines), MaxTracks)
	}
	for _, l := range lines {
		mids = append(mids, l.Mid)
	}
	return mids, nil
}
