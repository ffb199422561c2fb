package room

import (
	"github.com/fjord-media/fjord/internal/component"
)

// ComponentConfig is what a component is asked to be.
type ComponentConfig struct {
	Type    string         // hls, rtsp, file, sip, recording or rtmp
	Options map[string]any // in camel case; see ReadComponentOptions
}

// StoredComponent is a component of a StoredRoom.
type StoredComponent struct {
	ID     string
	Config ComponentConfig
	component.Saved
	Replaceable bool `json:",omitzero"` // see Recreate
}

// ReplaceableProperty marks a component of a recreated room.
const ReplaceableProperty = "replaceable"

// The types of components.
const (
	ComponentHLS       = "hls"
	ComponentRecording = "recording"
	ComponentRTSP      = "rtsp"
	ComponentFile      = "file"
	ComponentSIP       = "sip"
	ComponentRTMP      = "rtmp"
)

// ComponentRule is what a type of component asks of its room.
type ComponentRule struct {
	VideoCodec string // that the room must enforce; "": any
	Single     bool   // there may be one of the type
	ByHost     bool   // it counts apart from the backend's
	Subscribes bool   // it takes tracks, and can be told which
}

// RuleOfComponent is the rule of a type with its default options.
func RuleOfComponent(kind string) ComponentRule {
	switch kind {
	case ComponentHLS, ComponentRecording:
		return ComponentRule{VideoCodec: "h264", Single: true, Subscribes: true}
	case ComponentRTMP:
		return ComponentRule{Subscribes: true}
	case ComponentRTSP:
		return ComponentRule{VideoCodec: "h264"}
	}
	return ComponentRule{}
}

// Rule is that of the component's type, as far as its options do not lift it. The options need not
// be valid.
func (c ComponentConfig) Rule() ComponentRule {
	rule, o := RuleOfComponent(c.Type), c.Options
	is := func(name string) bool { on, _ := ReadBoolean(o[name]); return on }
	// A format that is mistyped is refused for itself, and not for the room's codec.
	playable := is("compose") || is("meetingFile") || o["format"] != nil && o["format"] != "msr"
	if c.Type == ComponentHLS && is("transcode") || c.Type == ComponentRecording && playable {
		rule.VideoCodec = ""
	}
	if c.Type == ComponentRecording && o[component.EgressOption] != nil {
		rule.Single = false
	}
	rule.ByHost = is(component.HostOption)
	if c.WritesSegments() {
		rule.Single, rule.VideoCodec = false, ""
	}
	return rule
}

// WritesSegments reports whether the component is an egress of the type hls.
func (c ComponentConfig) WritesSegments() bool {
	return c.Type == ComponentHLS && c.Options[component.EgressOption] != nil
}

// SegmentsKind is the name of the component.Kind that runs such an egress. No request has it as a type.
const SegmentsKind = "hls segments"

// Kind is the name of the component.Kind that runs the component.
func (c ComponentConfig) Kind() string {
	if c.WritesSegments() {
		return SegmentsKind
	}
	return c.Type
}

// WritesSegments is ComponentConfig.WritesSegments for a component that runs.
func WritesSegments(c Component) bool { return c.Properties[component.SegmentsProperty] == true }

// IsHosts reports whether a component is a recording that a host has started.
func IsHosts(c Component) bool { return c.Properties[component.HostOption] == true }

// AnyCodecOption lets a camera join a room that enforces no codec, which Fishjam refuses.
const AnyCodecOption = "anyCodec"

// AdmitsComponent is ComponentRule.Admits for a component with its options, some of which apply only in certain rooms.
func AdmitsComponent(r Room, c ComponentConfig) error {
	rule := c.Rule()
	anyCodec, _ := ReadBoolean(c.Options[AnyCodecOption])
	if c.Type == ComponentRTSP && r.Config.VideoCodec == nil && anyCodec {
		rule.VideoCodec = ""
	}
	return rule.Admits(r.Config, r.Components, c.Type)
}

// Admits says whether a room takes a component of the type now: nil, ErrComponentCodec or
// ErrComponentLimit.
func (r ComponentRule) Admits(cfg Config, there []Component, kind string) error {
	if r.VideoCodec != "" && (cfg.VideoCodec == nil || *cfg.VideoCodec != r.VideoCodec) {
		return ErrComponentCodec
	}
	if len(there) >= MaxComponents {
		return ErrComponentLimit
	}
	for _, c := range there {
		if r.Single && c.Type == kind && !Yields(c) && !WritesSegments(c) && IsHosts(c) == r.ByHost {
			return ErrComponentLimit
		}
	}
	return nil
}

// Yields reports whether a new component may replace this one: it only waits for publishers, or its
// room was recreated.
func Yields(c Component) bool {
	return c.Properties[component.Waiting] == true || c.Properties[ReplaceableProperty] == true
}
