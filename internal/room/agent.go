package room

import (
	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/component/agent"
)

// PeerAgent is the type of a peer that exchanges PCM over its websocket instead of using WebRTC.
const PeerAgent = "agent"

// defaultSampleRate is that of Fishjam's agents.
const defaultSampleRate = 16000

// PeerType is PeerAgent or PeerWebRTC.
func PeerType(id Identity) string {
	if id.Agent {
		return PeerAgent
	}
	return PeerWebRTC
}

// ReadSDKOptions adds the options of Fishjam's current server SDK to a config that has its Type and
// Identity. Its error is an *InputError or ErrTooLarge.
func (c *PeerConfig) ReadSDKOptions(options map[string]any) (err error) {
	switch mode := options["subscribeMode"]; mode {
	case nil, "auto":
	case "manual":
		c.Subscriptions = SubscriptionsOf(nil)
	default:
		return Invalid("subscribeMode", "auto or manual", mode)
	}
	if c.Identity.Agent = c.Type == PeerAgent; c.Identity.Agent {
		if c.SampleRate, err = readSampleRate(options); err != nil {
			return err
		}
	}
	c.Metadata = options["metadata"]
	return c.CheckLimits()
}

func readSampleRate(options map[string]any) (int, error) {
	output, ok := jsonvalue.Object(options["output"])
	if !ok {
		return 0, Invalid("output", "an object", options["output"])
	}
	if format := output["audioFormat"]; format != nil && format != "pcm16" {
		return 0, Invalid("audioFormat", "pcm16", format)
	}
	if output["audioSampleRate"] == nil {
		return defaultSampleRate, nil
	}
	rate, ok := jsonvalue.Integer(output["audioSampleRate"])
	if ok && agent.ValidRate(rate) {
		return rate, nil
	}
	return 0, Invalid("audioSampleRate", agent.Rates, output["audioSampleRate"])
}
