package fishjam

import (
	"encoding/json"

	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/room"
)

// In terms, an agent is a WebRTC peer whose identity says otherwise: Fishjam and release 1528153
// refuse a whole listing that has an unknown type of peer.

const (
	// abilityAgents says that a node knows agents, hidden viewers and manual subscriptions.
	abilityAgents      = etf.Atom("agents")
	keySubscriptions   = etf.Atom("fjord_subscriptions")
	funSubscribePeer   = "subscribe_peer"   // subscriptionsText
	funUnsubscribePeer = "unsubscribe_peer" // likewise
)

// addAgentOptions writes what readAgentOptions reads.
func addAgentOptions(options map[string]any, cfg room.PeerConfig) {
	if cfg.Identity.Agent {
		options["fjordAgent"], options["output"] = true, map[string]any{"audioSampleRate": int64(cfg.SampleRate)}
	}
	if cfg.Subscriptions != nil {
		options["subscribeMode"] = "manual"
	}
}

func readAgentOptions(cfg *room.PeerConfig, options map[string]any) error {
	if options["fjordAgent"] == true {
		cfg.Type = room.PeerAgent
	}
	return cfg.ReadSDKOptions(options)
}

func subscriptionsText(s room.Subscriptions) []byte {
	text, _ := json.Marshal(s) // only strings
	return text
}

// parseSubscriptions returns nil for anything but subscriptionsText.
func parseSubscriptions(t etf.Term) *room.Subscriptions {
	var s room.Subscriptions
	if text, _ := t.([]byte); len(text) > room.MaxRequestBytes || json.Unmarshal(text, &s) != nil {
		return nil
	}
	return &s
}

func subscribeParser(remove bool) func(peer string, args []etf.Term) (room.Action, error) {
	return func(peer string, args []etf.Term) (room.Action, error) {
		s := parseSubscriptions(args[0])
		if s == nil || len(s.Peers)+len(s.Tracks) > room.MaxSubscriptions {
			return nil, errBadArgument
		}
		return room.Subscribe{Peer: peer, To: *s, Remove: remove}, nil
	}
}
