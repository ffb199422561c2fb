// Package fishjam is the dialect of Fishjam's and Jellyfish's SDKs, and of Fjord's client, which
// extends it. Package signal has its wire format.
//
// It owns the rounds of offerData, sdpOffer and sdpAnswer, the workarounds for the published SDKs, and
// the log of events from which a client resumes on another websocket.
package fishjam
