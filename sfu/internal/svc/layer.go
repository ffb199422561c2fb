// Package svc handles the spatial and temporal layers inside one RTP stream: VP8's temporal
// layers, and the scalable modes of VP9 and AV1. It measures the bitrate of each layer, finds
// the frames at which a subscriber can change layers, and reads AV1's dependency descriptor.
package svc

import "github.com/fjord-media/fjord/sfu/rtp"

// Layers is the number of spatial layers, and of temporal layers, that Fjord distinguishes. Higher
// layers count as the highest of these.
const Layers = 3

// Layer selects all packets up to a spatial and a temporal layer.
type Layer struct{ Spatial, Temporal uint8 }

// All selects every packet.
func All() Layer { return Layer{Layers - 1, Layers - 1} }

// Of is the layer of a packet.
func Of(f rtp.Frame) Layer { return Layer{min(f.Spatial, Layers-1), min(f.Temporal, Layers-1)} }

// Includes reports whether a packet is selected.
func (l Layer) Includes(f rtp.Frame) bool {
	of := Of(f)
	return of.Spatial <= l.Spatial && of.Temporal <= l.Temporal
}

// EndsFrame reports whether a packet is the last selected one of its timestamp although higher
// spatial layers follow. Receivers need the RTP marker on it.
func (l Layer) EndsFrame(f rtp.Frame) bool {
	return f.End && (f.Spatial == l.Spatial || f.NextSpatial > l.Spatial) && l.Spatial < Layers-1
}

// NoteNextLayers sets Frame.NextSpatial, because an encoder may skip the layer at which a selection ends.
func NoteNextLayers(batch []*rtp.Packet) {
	for i := 1; i < len(batch); i++ {
		if p, next := batch[i-1], batch[i]; next.Frame.Spatial > p.Frame.Spatial && next.Extended == p.Extended+1 && next.Timestamp == p.Timestamp {
			p.Frame.NextSpatial = next.Frame.Spatial
		}
	}
}

// Toward is the selection from a packet on: as close to the target as a decoder can follow.
// Selections change only where a frame of the base spatial layer starts. Going down is always
// possible there. A higher spatial layer needs a keyframe, a higher temporal one a switch point.
func (l Layer) Toward(target Layer, f rtp.Frame) Layer {
	if !f.Start || f.Spatial != 0 {
		return l
	}
	if f.KeyFrame {
		return target
	}
	next := Layer{min(l.Spatial, target.Spatial), min(l.Temporal, target.Temporal)}
	switch t := Of(f).Temporal; {
	case f.SwitchUp && t <= l.Temporal:
		next.Temporal = target.Temporal
	case f.LayerSync && t == l.Temporal+1:
		next.Temporal = min(t, target.Temporal)
	}
	return next
}
