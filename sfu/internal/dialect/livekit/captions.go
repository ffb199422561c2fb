package livekit

import (
	"cmp"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// LiveKit's framework repeats each stream as a deprecated Transcription packet with another id, which may
// come first. So such packets count only for an agent that sends no stream within streamWait of its first one.
const (
	streamWait = 500 * time.Millisecond
	maxHeld    = 64
)

// captions converts between LiveKit's transcriptions and the room's captions.
type captions struct {
	call        *call
	transcripts transcripts

	// of the mailbox
	usesStreams, waited bool
	held                []segment // of Transcription packets, during streamWait
}

// read takes a signed packet of an agent, on the goroutine of a channel.
func (c *captions) read(p *lkpb.DataPacket) {
	if list := c.transcripts.read(p); len(list) > 0 || isTranscription(p.GetStreamHeader()) {
		c.call.session.Post(func() {
			c.usesStreams, c.held = true, nil
			c.send(list)
		})
	}
	if list := deprecatedSegments(p); len(list) > 0 {
		c.call.session.Post(func() { c.takeDeprecated(list) })
	}
}

func deprecatedSegments(p *lkpb.DataPacket) (list []segment) {
	t := p.GetTranscription()
	for _, s := range t.GetSegments()[:min(len(t.GetSegments()), maxHeld)] {
		whole := segment{
			Identity: cmp.Or(t.TranscribedParticipantIdentity, p.ParticipantIdentity), TrackSID: t.TrackId,
			ID: s.Id, Text: s.Text, Final: s.Final, To: p.DestinationIdentities,
		}
		list = append(list, whole.split(new(0))...)
	}
	return list
}

func (c *captions) takeDeprecated(list []segment) {
	switch {
	case c.usesStreams:
		return
	case c.waited:
		c.send(list)
		return
	case c.held == nil:
		c.call.session.After(streamWait, func() {
			c.send(c.held)
			c.waited, c.held = true, nil
		})
	}

	c.held = append(c.held, list...)
	c.held = slices.Delete(c.held, 0, max(0, len(c.held)-maxHeld))
}

func (c *captions) send(list []segment) {
	for _, s := range list {
		speaker, track, found := c.find(s)
		if !found {
			continue
		}

		err := c.call.session.SendCaption(dialect.Caption{Speaker: speaker, Track: track, ID: s.ID, Text: s.Text, Final: s.Final, To: s.To, InPackets: true})
		if err != nil && !errors.Is(err, dialect.ErrClosed) {
			c.call.data.complain("caption dropped", err)
		}
	}
}

// find returns the ids of a segment's endpoint and track. The agent's own tracks have their sids as ids.
func (c *captions) find(s segment) (speaker, track string, found bool) {
	if s.Identity == c.call.self.endpoint().Name() {
		return c.call.socket.id, s.TrackSID, true
	}

	for id, p := range c.call.roster.Others {
		if p.name != s.Identity {
			continue
		}
		at := slices.IndexFunc(p.Tracks, func(t *remoteTrack) bool { return t.Info.GetSid() == s.TrackSID })
		if s.TrackSID == "" || at < 0 {
			return id, "", s.TrackSID == ""
		}
		return id, p.Tracks[at].ID, true
	}
	return "", "", false
}

// captionStream has the encoded packets of one text stream.
type captionStream [][]byte

// deliver sends a caption as LiveKit's agents send a user's text: in a stream of its own, in the speaker's name.
func (c *captions) deliver(u dialect.Captioned) {
	identity := c.call.self.endpoint().Name()
	if u.Speaker != c.call.socket.id {
		p := c.call.roster.Others[u.Speaker]
		if p == nil {
			return
		}
		identity = p.name
	}

	for _, payload := range dialect.Cached(u.Cache, func() captionStream { return encodeCaption(u.Caption, identity) }) {
		c.call.data.deliver(dialect.Packet{From: u.From, Reliable: true, Payload: payload})
	}
}

func encodeCaption(c dialect.Caption, identity string) (stream captionStream) {
	// LiveKit's components tell segments apart by their id alone.
	attributes := map[string]string{segmentAttribute: c.Speaker + "/" + c.ID, finalAttribute: strconv.FormatBool(c.Final)}
	if c.Track != "" {
		attributes[trackAttribute] = lk.TrackSID(c.Speaker, c.Track)
	}

	id, text := rand.Text(), []byte(c.Text)
	header := &lkpb.DataStreamHeader{
		StreamId: id, Timestamp: time.Now().UnixMilli(), Topic: transcriptionTopic, MimeType: "text/plain", TotalLength: new(uint64(len(text))),
		Attributes: attributes, ContentHeader: &lkpb.DataStreamHeader_TextHeader{TextHeader: &lkpb.DataStreamTextHeader{}},
	}
	for _, p := range []*lkpb.DataPacket{
		{Value: &lkpb.DataPacket_StreamHeader{StreamHeader: header}},
		{Value: &lkpb.DataPacket_StreamChunk{StreamChunk: &lkpb.DataStreamChunk{StreamId: id, Content: text}}},
		{Value: &lkpb.DataPacket_StreamTrailer{StreamTrailer: &lkpb.DataStreamTrailer{StreamId: id}}},
	} {
		p.ParticipantIdentity = identity
		payload, err := proto.Marshal(p)
		if err != nil { // an id is not UTF-8
			return nil
		}
		stream = append(stream, payload)
	}
	return stream
}
