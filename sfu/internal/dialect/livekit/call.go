package livekit

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// The client pings its websocket, and resumes without a response, after so many seconds.
const (
	pingInterval = 5
	pingTimeout  = 15
)

// call is the signaling of one session. It passes requests and events to the parts that own their state.
type call struct {
	socket   *socket
	session  dialect.Session
	features features
	first    *lkpb.JoinRequest // until the join response
	joined   bool

	self         self
	roster       roster
	publications publications
	reception    reception
	negotiation  negotiation
	transports   transports
	speakers     speakers
	quality      quality
	data         data
	captions     captions
	move         move
}

func newCall(s *socket, f features) *call {
	c := &call{socket: s, features: f}
	c.self.call, c.roster.call, c.publications.call, c.reception.call, c.negotiation.call = c, c, c, c, c
	c.speakers.call, c.quality.call, c.data.call, c.move.call, c.transports.call, c.captions.call = c, c, c, c, c, c
	c.roster.Others, c.roster.Version, c.roster.Recording.call = map[string]*participant{}, 1, c
	return c
}

func (c *call) join(records bool) dialect.Join {
	return dialect.Join{
		Rejoins: true, Packets: true, Decrypts: true, Records: records, ListsAllTracks: true, Selection: new(c.reception.Selection),
		Policy: subscription.Choice{Style: subscription.Style{MSID: c.roster.msid, FreshLines: c.features.FreshLines, Stereo: true}},
		Profile: connection.Profile{
			Options: forward.Options{Adaptive: true, AnnouncesMuted: c.features.Pion},
			TLS:     true, KeepsCredentials: true, KeepsPath: true, CodecsInOrder: true, SilenceLimit: silenceLimit, ServerOffers: !c.features.OneConnection,
			Data: c.data.channels(), ForgetsCodecs: c.features.Pion, SharesLines: c.features.Pion, Excluded: c.features.Excluded,
		},
		Client: func(s dialect.Session) dialect.Client {
			c.session = s
			return c
		},
	}
}

func (c *call) Negotiating() bool    { return c.negotiation.Outstanding }
func (c *call) Mover() dialect.Mover { return &c.move }

func (c *call) tell(r *lkpb.SignalResponse) { c.socket.tell(r) }

func (c *call) Room(u dialect.Update) {
	switch u := u.(type) {
	case dialect.Joined:
		c.welcome(u)
	case dialect.Arrived:
		c.move.arrived()
		c.self.activate()
		c.roster.Recording.arrived()
	case dialect.Ended:
		c.socket.ended.Store(true)
	case *dialect.EndpointAdded:
		c.roster.added(u)
	case dialect.EndpointUpdated:
		if u.Endpoint.ID == c.socket.id {
			c.self.setIdentity(u.Endpoint.Identity)
		} else {
			c.roster.updated(u)
		}
	case dialect.Publications:
		for owner, tracks := range u.Endpoints {
			c.roster.list(owner, tracks, u.States)
		}
	case dialect.TrackMuted:
		c.publications.followServerMute(u.Track)
	case dialect.PermissionsChanged:
		c.self.setPermissions(u.Permissions, u.Grants)
	case dialect.RoomUpdated:
		c.roster.attributes = u.Attributes
		c.roster.tellRoom()
	case dialect.Message:
		c.data.deliverMessage(u)
	case dialect.Captioned:
		c.captions.deliver(u)
	case dialect.Packet:
		c.packet(u)
	case dialect.PacketsLost:
		c.socket.reconnect(errors.New("reliable data for it were lost: " + u.Reason))
	}
}

func (c *call) Subscription(e subscription.Event) {
	switch e := e.(type) {
	case subscription.NegotiationNeeded:
		c.negotiation.needed()
	case subscription.Added:
		for _, t := range e.Tracks {
			c.reception.added(t)
		}
	case subscription.Removed:
		c.roster.released(e.Endpoint, e.TrackIDs)
	case subscription.EndpointRemoved:
		c.roster.remove(e.Endpoint, lk.DisconnectReason(cmp.Or(e.Reason, "left")))
	case subscription.Speech:
		c.speakers.note(e.Track, e.On)
	case subscription.Unsupported:
		c.reception.refuse(lk.TrackSID(e.Track.Owner(), e.Track.ID()), lkpb.SubscriptionError_SE_CODEC_UNSUPPORTED)
	}
}

func (c *call) Connection(e connection.Event) {
	switch e := e.(type) {
	case connection.Ready:
		c.self.activate()
		c.negotiation.startStreams()
		c.transports.update()
	case connection.Confirmed:
		c.negotiation.pathFound()
		c.transports.update()
	case connection.MuteChanged:
		c.publications.followServerMute(e.Track)
	case connection.DataFailed:
		c.socket.reconnect(fmt.Errorf("its data channels have failed: %w", e.Err))
	case connection.Silent:
		c.socket.end(lkpb.DisconnectReason_CONNECTION_TIMEOUT, lkpb.LeaveRequest_RECONNECT, fmt.Errorf("no media packet has arrived for %v", silenceLimit))
	}
}

func (c *call) Media(e forward.Event) {
	switch e := e.(type) {
	case forward.Speech:
		c.speakers.note(e.Track, e.On)
	case forward.OwnSpeech:
		c.speakers.note(e.Track, e.On)
	case forward.Suspended:
		c.reception.suspended(e.Track, e.On)
	case forward.LayersWanted:
		c.publications.layersWanted(e.Track.ID(), e.Highest)
	case forward.BackupWanted:
		c.publications.followBackup(e.Track.ID())
	case forward.CodecSeen:
		c.publications.codecSeen(e)
	}
}

// welcome sends the join response, and handles the requests that came with the join.
func (c *call) welcome(u dialect.Joined) {
	conn := c.session.Connection()
	if err := conn.Open(); err != nil {
		c.session.Fail(err)
		return
	}
	c.self.Identity, c.roster.attributes = u.Identity, u.RoomAttributes
	c.self.setPermissions(u.Permissions, u.Grants)
	c.roster.expect(len(u.Others))
	for i, o := range u.Others {
		c.roster.put(c.roster.descriptionOf(o.EndpointInfo, u.Caches[i]))
	}
	others := c.roster.describeAll()
	c.roster.room = c.roster.describeRoom()
	join := &lkpb.JoinResponse{
		Room: c.roster.room, Participant: c.self.describe(), IceServers: iceServers(conn.Servers()),
		ServerVersion: lk.ServerVersion, ServerInfo: lk.ServerInfo(), PingInterval: pingInterval, PingTimeout: pingTimeout,
		SubscriberPrimary: !c.features.OneConnection, FastPublish: true, SifTrailer: []byte(rand.Text()), EnabledPublishCodecs: c.publishCodecs(),
	}
	rest, err := proto.Marshal(join)
	if err != nil {
		c.session.Fail(fmt.Errorf("encode the join response: %w", err))
		return
	}
	c.roster.tellAll(joinField, joinParticipants, others, rest)
	c.joined = true
	c.self.refreshToken()
	c.reception.tellStates(false)
	c.quality.start()
	c.transports.await()
	c.negotiation.begin()
	c.takeAttached(c.first)
	c.first = nil
}

// resume sends the whole state on a new websocket, and restarts ICE.
func (c *call) resume(request *lkpb.JoinRequest) {
	response := &lkpb.ReconnectResponse{IceServers: iceServers(c.move.destination()), ServerInfo: lk.ServerInfo()}
	c.data.resume(response)
	c.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Reconnect{Reconnect: response}})
	c.publications.resume() // before the client compares its mutes with the roster
	c.roster.resume()
	c.self.refreshToken()
	c.reception.resume()
	c.speakers.resume()
	c.quality.resume()
	c.transports.await()
	c.negotiation.resume()
	c.takeAttached(request)
}

func (c *call) takeAttached(request *lkpb.JoinRequest) {
	for _, track := range request.AddTrackRequests {
		c.publications.add(track)
	}
	if request.PublisherOffer != nil {
		c.negotiation.attached(request.PublisherOffer)
	}
}

// iceServers leaves out TURN over UDP, which has the address of the host candidate. libwebrtc would take
// all packets from there for TURN, and so could select a direct path on which it receives no media.
func iceServers(servers []connection.Server) []*lkpb.ICEServer {
	all := &lkpb.ICEServer{}
	for _, s := range servers {
		if s.Transport == "udp" {
			continue
		}
		url := fmt.Sprintf("turn:%s:%d?transport=%s", s.Addr, s.Port, s.Transport)
		if s.Transport == "tls" {
			url = fmt.Sprintf("turns:%s:%d?transport=tcp", s.Addr, s.Port)
		}
		all.Urls, all.Username, all.Credential = append(all.Urls, url), s.Username, s.Password
	}
	if all.Urls == nil {
		return nil
	}
	return []*lkpb.ICEServer{all}
}
