package room

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// publicOptions may be in the state file as clear text.
const publicOptions = `accessKeyId address anyCodec audioBitrate audioCodec audioMixing audioOnly bucket callerId certificateFingerprint compose container
	egress egressHeaders egressTracks endpoint filePath format framerate height imageHeight imageInterval imagePrefix imageWidth keepAliveInterval keepExisting
	keyFrameInterval layout livePlaylist loop lowLatency meetingFile mpegts mpegtsLivePlaylist mpegtsPlaylist participantFiles pathPrefix persistent pierceNat playlist
	reconnectDelay region register restored rtpPort segmentDuration segmentPrefix stopWhenEmpty subscribeMode targetWindowDuration timestampSuffix
	transcode transport username videoBitrate videoOnly width`

// ReadComponentOptions drops every other option, so a new one has to be listed here or in component.SecretOptions.
func TestEveryOptionIsSealedOrPublic(t *testing.T) {
	options := segmentOptions()
	for _, kind := range []string{ComponentHLS, ComponentRecording, ComponentRTSP, ComponentFile, ComponentSIP, ComponentRTMP} {
		options = append(options, optionsOf(kind)...)
	}

	var names []string
	for _, o := range options {
		if o.members == nil {
			names = append(names, o.name)
		}
		names = append(names, o.members...)
	}
	for _, internal := range []reflect.Type{reflect.TypeFor[store.Credentials](), reflect.TypeFor[component.Output]()} {
		for field := range internal.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			names = append(names, name)
		}
	}

	public := strings.Fields(publicOptions)
	for _, name := range names {
		if slices.Contains(public, name) == slices.Contains(component.SecretOptions(), name) {
			t.Errorf("if the option %s can hold a secret, add it to component.SecretOptions, and otherwise to publicOptions", name)
		}
	}
	for _, name := range slices.Concat(public, component.SecretOptions()) {
		if !slices.Contains(names, name) {
			t.Errorf("no component has the option %s", name)
		}
	}
}
