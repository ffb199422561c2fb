package fishjam

import (
	"context"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/room"
)

// abilitySessions says that a node knows admit.Step, the ids of guests and admit.Ticket.
const abilitySessions = etf.Atom("sessions")

func addAdmissionOptions(options map[string]any, cfg room.PeerConfig) {
	if e := cfg.Entry; e != (admit.Entry{}) {
		options["fjordExempt"], options["fjordName"], options["fjordReturning"] = e.Exempt, e.Name, e.Returning
	}
	if cfg.Entry.Overrides {
		options["fjordOverrides"] = true
	}
	if cfg.Step != "" || cfg.GuestID != "" {
		options["fjordStep"] = string(cfg.Step)
		options["fjordGuest"] = cfg.GuestID
	}
}

func readAdmissionOptions(cfg *room.PeerConfig, options map[string]any) error {
	name, _ := options["fjordName"].(string)
	cfg.Entry = admit.Entry{Exempt: options["fjordExempt"] == true, Name: name, Returning: options["fjordReturning"] == true}
	cfg.Entry.Overrides = options["fjordOverrides"] == true
	step, _ := options["fjordStep"].(string)
	cfg.Step = admit.Step(step)
	cfg.GuestID, _ = options["fjordGuest"].(string)
	if len(cfg.GuestID) > room.MaxID || cfg.GuestID != "" && !room.ID(cfg.GuestID).Valid() {
		return errBadArgument
	}
	return nil
}

// wouldAddSecondPeer reports whether a node without abilitySessions would misread a request.
func wouldAddSecondPeer(cfg room.PeerConfig) bool {
	return cfg.Step == admit.Find || cfg.Step == admit.Connect && cfg.GuestID != ""
}

// findPeer is admit.Find for such a node.
func (c RoomClient) findPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	r, err := c.Get(ctx, id)
	if err != nil {
		return room.Peer{}, err
	}
	for _, p := range r.Peers {
		if p.ID == cfg.GuestID || cfg.GuestID == "" && p.Identity.Subject == cfg.Identity.Subject {
			return p, nil
		}
	}
	return room.Peer{}, room.ErrPeerNotFound
}
