package webhook

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
)

// sendsJSON reports the format of the webhooks to a stored URL. A room's own URL is Fishjam's field, whose
// SDKs decode only protobuf. The default URL is Fjord's.
func (o *Options) sendsJSON(url string) bool {
	if o.JSON != nil {
		return *o.JSON
	}
	return url == projectURL || strings.HasSuffix(url, room.DefaultWebhookSuffix) || (o.OldURL != "" && url == o.OldURL)
}

// accepts reports whether a stored URL gets the events of one of room.Topics. A receiver of protobuf gets
// none unasked, because Fishjam's SDKs crash on a type that they do not know.
func (o *Options) accepts(url, topic string) bool {
	if o.Topics != nil {
		return slices.Contains(o.Topics, topic)
	}
	return topic == room.TopicRecording && o.sendsJSON(url)
}
