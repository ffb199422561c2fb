package connection

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Profile says what a client supports and expects. The zero value suits the simplest client.
type Profile struct {
	forward.Options
	// Simulcast allows the client to publish simulcast tracks.
	Simulcast bool
	// TLS says that the client can use TURN over TLS.
	TLS bool
	// CompactAnswers leaves out what a browser does not need repeated in each m-line.
	CompactAnswers bool
	// KeepsCredentials keeps the ICE credentials across answers, unless the client restarts ICE.
	// Otherwise each answer restarts ICE, so that a new path shows that the client has applied it.
	KeepsCredentials bool
	// KeepsPath keeps a working path connected during an ICE restart. See transport.Session.MatchFragments.
	KeepsPath bool
	// CodecsInOrder takes the first acceptable codec of an offer, instead of the server's favorite.
	CodecsInOrder bool
	// ForgetsCodecs says that the client offers only the codecs that its earlier answers had, as Pion does.
	ForgetsCodecs bool
	// SharesLines says that the client may publish on an m-line on which it receives, as Pion's AddTrack does.
	SharesLines bool
	// Excluded are neither accepted nor offered.
	Excluded Excluded
	// ForeignRIDs accepts simulcast layers of any name, and ranks them.
	ForeignRIDs bool
	// RenamesTracks says that the client gives its tracks new ids when it joins again.
	RenamesTracks bool
	// CloseNotify ends DTLS explicitly, for a client that has no other way to learn of the end.
	CloseNotify bool
	// SilenceLimit is the time without a packet that causes Silent.
	SilenceLimit time.Duration
	// ServerOffers has the client receive on a second transport. See Offerer.
	ServerOffers bool
	// Data is nil for a client without data channels, whose DTLS ends after the handshake.
	Data *Data
}

// Config connects a connection to its session.
type Config struct {
	Profile
	// Peer is the client's endpoint.
	Peer string
	// VideoCodec is the only one that the room takes; empty: any.
	VideoCodec string
	Log        *slog.Logger
	Meter      *forward.Meter
	Owner      Owner
	// Credentials are those that the client has already; zero: Open makes new ones.
	Credentials turn.Credentials
	// ClientAddr returns sfu.PeerOptions.ClientAddr, which a move supplies late. It may be nil.
	ClientAddr func() netip.Addr
}

// Owner is the session of a connection.
type Owner interface {
	forward.Listener
	// Connection takes an event, on the mailbox.
	Connection(Event)
	// Rules are the current ones for the client's tracks.
	Rules() Rules
	// TakeMetadata converts metadata of the client, or says why they are refused.
	TakeMetadata(given any) (any, error)
	// ChangeMetadata is TakeMetadata for a track that exists.
	ChangeMetadata(given any) (any, error)
}

// Connection is the media connection of one session.
type Connection struct {
	node      *Node
	config    Config
	link      *forward.Link
	publisher *Publisher
	transport *transport.Session // nil before Open

	number     uint64 // identifies the session in SDP
	version    int    // of the newest answer
	remote     transport.Remote
	local      transport.Local
	dtlsClient bool // answers say setup:active
	early      *earlyHandshake
	ready      bool // DTLS is done

	hasStandbys  bool // the client knows the TURN servers of other nodes
	takesNewKeys bool // see isLibWebRTC

	handler handler
	offerer *Offerer
	open    *jsep.Offer // the newest offer, while it has an m-line with OfferedTrack.Open
}

// New returns a connection without a transport.
func (n *Node) New(config Config) *Connection {
	c := &Connection{node: n, config: config, number: uint64(random.Uint32())}
	c.link = n.Media.NewLink(config.Options, config.Meter, config.Owner)
	c.publisher = newPublisher(&c.config, c.link)
	c.handler.connection, c.handler.side, c.handler.ready = c, c.link.Side, &c.ready
	if config.Data != nil {
		c.newChannels(&c.handler, nil)
	}
	if config.ServerOffers {
		c.offerer = &Offerer{connection: c}
		second := &c.offerer.handler
		second.connection, second.ready = c, &c.offerer.ready
		c.handler.side, second.side = c.link.Sides()
		c.handler.optional = true
		if config.Data != nil {
			c.newChannels(second, config.Data.Opens)
		}
	}
	return c
}

// onlyOfferer is true until a client with two transports makes its first offer, which it may never do.
func (c *Connection) onlyOfferer() bool { return c.offerer != nil && c.version == 0 }

func (c *Connection) usedHandlers() []*handler {
	if c.onlyOfferer() {
		return c.handlers()[1:]
	}
	return c.handlers()
}

// handlers has one for each transport.
func (c *Connection) handlers() []*handler {
	if c.offerer == nil {
		return []*handler{&c.handler}
	}
	return []*handler{&c.handler, &c.offerer.handler}
}

// Link is the connection's packet path. Any goroutine may call it.
func (c *Connection) Link() *forward.Link { return c.link }

// Profile is that of Config, with what a move has restored.
func (c *Connection) Profile() Profile { return c.config.Profile }

// VideoCodec is that of Config.
func (c *Connection) VideoCodec() string { return c.config.VideoCodec }

// Publisher has the tracks that the client sends.
func (c *Connection) Publisher() *Publisher { return c.publisher }

// Status is how far a connection has come.
type Status struct {
	// Open says that there is a transport, and Ready that DTLS is done.
	Open, Ready bool
	// Answers is how many offers were answered.
	Answers int
	// Generation is that of the newest ICE credentials; 0: there are none.
	Generation int
	// Silence is the time since the client's last packet.
	Silence time.Duration
}

// Status is the current one.
func (c *Connection) Status() Status {
	s := Status{Open: c.transport != nil, Ready: (c.ready || c.onlyOfferer()) && (c.offerer == nil || c.offerer.ready), Answers: c.version, Generation: c.local.Generation}
	if s.Open {
		s.Silence = time.Duration(c.transport.Silence())
	}
	return s
}

// Restarts is RestartsDownlink for both directions.
func (c *Connection) Restarts() bool {
	return c.RestartsDownlink() || c.version > 0 && c.handler.confirmed.Load() < int64(c.local.Generation)
}

// RestartsDownlink reports whether the transport on which the client receives has newer ICE credentials
// than its path. Pion receives nothing during that time.
func (c *Connection) RestartsDownlink() bool {
	if o := c.offerer; o != nil {
		return o.handler.confirmed.Load() < int64(o.state.Local.Generation)
	}
	return c.handler.confirmed.Load() < int64(c.local.Generation)
}

// Open makes the transport and the TURN credentials, unless they exist.
func (c *Connection) Open() error {
	if c.transport != nil {
		return nil
	}
	t, err := c.handler.open()
	if err != nil {
		return err
	}
	c.transport = t
	if c.config.Credentials.Username == "" {
		c.config.Credentials = c.node.NewCredentials(c.config.Peer)
	}
	c.link.Attach(t)
	if o := c.offerer; o != nil {
		if o.transport, err = o.handler.open(); err != nil {
			return err
		}
		c.link.AttachDownlink(o.transport)
	}
	return nil
}

// Close ends the transport and revokes the TURN credentials.
func (c *Connection) Close() {
	for _, h := range c.handlers() {
		h.close()
	}
	c.node.Revoke(c.config.Credentials)
}
