package livekit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/logx"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/datachannel"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

const (
	reliableLabel = "_reliable"
	lossyLabel    = "_lossy"
	// messageTopic marks the user packets that stand for Fjord's JSON messages.
	messageTopic = "fjord.message"
)

// data passes packets between the client's data channels and the room.
type data struct {
	call       *call
	mu         sync.Mutex // guards complaints
	complaints logx.Quota
	waits      int // for a replay; only the timer of the newest counts
	// The goroutines of the channels read these.
	sender     atomic.Pointer[lkpb.ParticipantInfo]
	sequence   sequence
	forwarding atomic.Bool // a reliable packet may be waiting for its receivers
}

func (d *data) channels() *connection.Data {
	return &connection.Data{
		Receive: d.receive, IsLossyPacket: isLossyPacket,
		Opens: []datachannel.Spec{{Label: reliableLabel, Reliable: true}, {Label: lossyLabel}},
	}
}

// isLossyPacket is false for a possible JSON message of Fjord, because those have limits of their own.
func isLossyPacket(label string, message []byte) bool {
	return label == lossyLabel && !bytes.Contains(message, []byte(messageTopic))
}

func (d *data) setSender(info *lkpb.ParticipantInfo) { d.sender.Store(info) }

// complain logs what a client can repeat at will. Any goroutine may call it.
func (d *data) complain(what string, reason any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if ending, ok := d.complaints.Take(); ok {
		d.call.socket.log.Warn(what+ending, "reason", reason)
	}
}

// receive runs on the goroutine of a channel.
func (d *data) receive(label string, message []byte) {
	sender, reliable, session := d.sender.Load(), label == reliableLabel, d.call.session
	if !reliable && label != lossyLabel {
		return
	}
	packet := &lkpb.DataPacket{}
	if err := proto.Unmarshal(message, packet); err != nil {
		session.Post(func() {
			d.call.socket.end(lkpb.DisconnectReason_MEDIA_FAILURE, lkpb.LeaveRequest_DISCONNECT, fmt.Errorf("malformed data packet: %w", err))
		})
		return
	}
	if reliable && packet.Sequence != 0 && !d.isNext(packet.Sequence) || packet.GetMetrics() != nil {
		return
	}
	if err := sign(packet, sender, reliable); err != nil {
		d.complain("data packet refused", err)
		return
	}
	if lk.IsAgent(sender) {
		d.call.captions.read(packet)
	}
	if reliable {
		defer d.forwarded(time.Now())
		d.forwarding.Store(true)
	}
	d.forward(packet, reliable)
}

func (d *data) forwarded(began time.Time) {
	d.sequence.waited(began, time.Now())
	d.forwarding.Store(false)
}

var errUnsent = errors.New("its SDK has not sent the reliable packets that it queued while it resumed")

// isNext reports whether to forward a reliable packet.
func (d *data) isNext(number uint32) bool {
	v, session := d.sequence.take(number, time.Now()), d.call.session
	switch v {
	case early:
		session.Post(d.awaitReplay)
	case afterGap:
		d.complain("reliable data packets are missing", "the client's SDK has not sent them")
	case afterLoss:
		session.Post(func() { session.After(time.Second, func() { d.call.socket.reconnect(errUnsent) }) }) // once this packet is forwarded
	case inOrder, repeated:
	}
	return v != early && v != repeated
}

// websocketLost begins the wait for a replay, because an attempt to resume can fail without reaching the server.
func (d *data) websocketLost() { d.sequence.setDetached(d.call.features.Replays) }

// resume tells the client after which packet its replay begins.
func (d *data) resume(response *lkpb.ReconnectResponse) {
	if d.call.features.Replays {
		d.sequence.resumed(time.Now())
		d.awaitReplay()
	}

	response.LastMessageSeq = d.sequence.save().Last
	if response.LastMessageSeq == 0 {
		// Flutter's SDK sends its queued packets only if the field is present, and an encoder omits a zero.
		m := response.ProtoReflect()
		field := m.Descriptor().Fields().ByName("last_message_seq").Number()
		m.SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), 0))
	}
}

func (d *data) awaitReplay() {
	before := d.sequence.save()
	if before.Awaited <= before.Last {
		return
	}

	d.waits++
	wait := d.waits
	d.call.session.After(replayLimit, func() {
		if d.waits != wait {
			return
		}

		// A client replays only after it has resumed, and a slow receiver may be holding the replay back.
		due := d.call.socket.send != nil && !d.forwarding.Load()
		if due && d.sequence.save().Last == before.Last {
			d.call.socket.reconnect(errUnsent)
		}
		d.awaitReplay()
	})
}

// sign replaces what a packet says about its sender.
func sign(p *lkpb.DataPacket, sender *lkpb.ParticipantInfo, reliable bool) error {
	agent := lk.IsAgent(sender)
	switch {
	case !sender.GetPermission().GetCanPublishData():
		return errors.New("the participant lacks the grant canPublishData")
	case p.GetSpeaker() != nil:
		return errors.New("only the server reports speakers")
	case p.GetTranscription() != nil && !agent:
		return errors.New("only an agent may send transcriptions")
	}
	p.Metadata = nil // receivers trust it to come from the server

	identity, sid := sender.Identity, sender.Sid
	if sender.Permission.Hidden {
		identity, sid = "", ""
	}
	text := p.GetChatMessage() != nil || p.GetStreamHeader() != nil || p.GetStreamChunk() != nil || p.GetStreamTrailer() != nil
	if agent && text && p.ParticipantIdentity != "" && p.ParticipantIdentity != sender.Identity { // it transcribes that participant
		identity = p.ParticipantIdentity
		if chat := p.GetChatMessage(); chat != nil {
			chat.Generated = true
		}
	}
	if p.ParticipantIdentity, p.ParticipantSid, p.Kind = identity, sid, lkpb.DataPacket_LOSSY; reliable {
		p.Kind = lkpb.DataPacket_RELIABLE
	}
	if user := p.GetUser(); user != nil {
		user.ParticipantIdentity, user.ParticipantSid = identity, sid
	}
	return nil
}

func (d *data) forward(packet *lkpb.DataPacket, reliable bool) {
	user, session := packet.GetUser(), d.call.session
	if len(packet.DestinationIdentities) == 0 { // older SDKs have them there
		packet.DestinationIdentities = user.GetDestinationIdentities()
	}
	to := slices.Concat(packet.DestinationIdentities, d.call.roster.namesOf(user.GetDestinationSids()))
	if len(to) == 0 && len(user.GetDestinationSids()) > 0 {
		return // its receivers have left
	}
	if user.GetTopic() == messageTopic && json.Valid(user.Payload) {
		session.Post(func() { d.sendMessage(to, user.Payload) })
		return
	}
	payload, err := proto.Marshal(packet)
	if err == nil {
		err = session.SendPacket(dialect.Packet{To: to, Reliable: reliable, Payload: payload})
	}
	if err != nil && reliable {
		session.Post(func() { d.call.socket.reconnect(fmt.Errorf("its reliable data cannot be forwarded: %w", err)) })
	}
}

// sendMessage reaches the clients of all dialects.
func (d *data) sendMessage(to []string, message json.RawMessage) {
	result := func(sent dialect.Sent) {
		if sent.Refusal != "" {
			d.complain("message with the topic "+messageTopic+" refused", string(sent.Refusal))
		}
	}
	if len(to) == 0 {
		d.call.session.Send("", message, result)
		return
	}
	for id, p := range d.call.roster.Others {
		if slices.Contains(to, p.name) {
			d.call.session.Send(id, message, result)
		}
	}
}

func (d *data) deliverMessage(m dialect.Message) {
	user := &lkpb.UserPacket{Topic: new(messageTopic), Payload: m.JSON}
	if p := d.call.roster.Others[m.From]; p != nil {
		user.ParticipantIdentity, user.ParticipantSid = p.name, p.sid
	}
	payload, err := proto.Marshal(&lkpb.DataPacket{ParticipantIdentity: user.ParticipantIdentity, ParticipantSid: user.ParticipantSid, Value: &lkpb.DataPacket_User{User: user}})
	if err != nil {
		d.complain("message not delivered", err)
		return
	}
	d.deliver(dialect.Packet{From: m.From, Reliable: true, Payload: payload})
}

func (d *data) deliver(p dialect.Packet) {
	m := datachannel.Message{Label: lossyLabel, Source: p.From, Payload: p.Payload, Reliable: p.Reliable, Sent: p.Sent}
	if p.Reliable {
		m.Label = reliableLabel
	}
	// An overflow also causes connection.DataFailed, which ends the session.
	if err := d.call.session.Connection().SendData(m); err != nil && p.Reliable && !errors.Is(err, datachannel.ErrOverflow) {
		d.call.socket.reconnect(fmt.Errorf("it cannot take reliable data: %w", err))
	}
}
