package room

// A topic is a group of event types that Fishjam does not have. A receiver written for Fishjam may
// crash on an unknown type, so sockets, webhooks and nodes get a topic only if they opt in to it.
// For the same reason a released topic never gains a type: a new type needs a new topic.

// TopicRecording has RecordingFinished and RecordingFailed.
const TopicRecording = "recording"

// TopicSIP has CallStateChanged.
const TopicSIP = "sip"

// TopicReport has PeerReport.
const TopicReport = "report"

// Topics lists all topics.
func Topics() []string { return []string{TopicRecording, TopicSIP, TopicReport} }

// TopicOf is the topic of an event, or "" for an event that needs no opt-in.
func TopicOf(e Event) string {
	switch e.(type) {
	case RecordingFinished, RecordingFailed:
		return TopicRecording
	case CallStateChanged:
		return TopicSIP
	case PeerReport:
		return TopicReport
	}
	return ""
}
