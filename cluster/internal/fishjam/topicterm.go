package fishjam

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// pubsubFjord carries the events of room.Topics, each under its topic's name. A node opts in by
// joining this PubSub, so Fishjam nodes are sent nothing.
const pubsubFjord = "Fjord.PubSub"

// Each message is {Tag, Map}. Readers ignore keys that they do not know.
const (
	atomRecordingFinished = etf.Atom("recording_finished")
	atomRecordingFailed   = etf.Atom("recording_failed")
	atomPeerReport        = etf.Atom("peer_report")
)

// topicTerm encodes an event that has a topic.
func topicTerm(e room.Event) etf.Term {
	switch e := e.(type) {
	case room.RecordingFinished:
		return etf.Tuple{atomRecordingFinished, append(recordingMap(e.Recording), ExtentTerm(e)...)}
	case room.RecordingFailed:
		return etf.Tuple{atomRecordingFailed, append(recordingMap(e.Recording), etf.Map{
			{Key: etf.Atom("reason"), Value: []byte(e.Reason)},
			{Key: etf.Atom("retrying"), Value: etf.Bool(e.Retrying)},
		}...)}
	case room.PeerReport:
		return etf.Tuple{atomPeerReport, reportMap(e)}
	case room.CallStateChanged:
		return etf.Tuple{atomCallStateChanged, append(CallStatusTerm(e.CallStatus), etf.Map{
			{Key: etf.Atom("room_id"), Value: []byte(e.ID)},
			{Key: etf.Atom("component_id"), Value: []byte(e.Component)},
		}...)}
	}
	return nil
}

func recordingMap(r room.Recording) etf.Map {
	m := etf.Map{
		{Key: etf.Atom("room_id"), Value: []byte(r.ID)},
		{Key: etf.Atom("component_id"), Value: []byte(r.Component)},
		{Key: etf.Atom("type"), Value: []byte(r.Type)},
		{Key: etf.Atom("location"), Value: []byte(r.Location)},
		{Key: etf.Atom("node_address"), Value: []byte(r.NodeAddress)},
	}
	if r.PartCount > 0 {
		m = append(m, etf.M(etf.Atom("part_count"), r.PartCount)...)
	}
	if r.Problem != "" {
		m = append(m, etf.M(etf.Atom("problem"), []byte(r.Problem))...)
	}
	if r.StreamID != "" {
		m = append(m, etf.M(etf.Atom("stream_id"), []byte(r.StreamID))...)
	}
	return m
}

// ExtentTerm has the duration and the size of a recording, if they are known.
func ExtentTerm(e room.RecordingFinished) (m etf.Map) {
	if ms := e.Duration.Milliseconds(); ms > 0 {
		m = append(m, etf.M(etf.Atom("duration_ms"), ms)...)
	}
	if e.Size > 0 {
		m = append(m, etf.M(etf.Atom("size"), e.Size)...)
	}
	return m
}

func parseTopicEvent(t etf.Term) (room.Event, error) {
	tuple, ok := t.(etf.Tuple)
	if !ok || len(tuple) != 2 {
		return nil, fmt.Errorf("notification: %w", ErrTerm)
	}
	m, _ := tuple[1].(etf.Map)
	text := func(key etf.Atom) string { b, _ := field(m, key).([]byte); return string(b) }
	parts, _ := etf.AsInt(field(m, "part_count"))
	r := room.Recording{
		ID: room.ID(text("room_id")), Component: text("component_id"), Type: text("type"),
		Location: text("location"), NodeAddress: text("node_address"), PartCount: int(parts), Problem: text("problem"), StreamID: text("stream_id"),
	}
	switch {
	case r.ID == "":
		return nil, fmt.Errorf("notification: %w: no room_id", ErrTerm)
	case isAtom(tuple[0], atomPeerReport):
		return parseReport(r.ID, m)
	case isAtom(tuple[0], atomCallStateChanged):
		status, err := parseCallStatus(m)
		return room.CallStateChanged{ID: r.ID, Component: r.Component, CallStatus: status}, err
	case isAtom(tuple[0], atomRecordingFinished):
		ms, _ := etf.AsInt(field(m, "duration_ms"))
		size, _ := etf.AsInt(field(m, "size"))
		return room.RecordingFinished{Recording: r, Duration: time.Duration(ms) * time.Millisecond, Size: size}, nil
	case isAtom(tuple[0], atomRecordingFailed):
		retrying, _ := termJSON(field(m, "retrying")).(bool)
		return room.RecordingFailed{Recording: r, Reason: text("reason"), Retrying: retrying}, nil
	}
	return nil, fmt.Errorf("notification: %w: %s", ErrTerm, etf.String(tuple[0]))
}
