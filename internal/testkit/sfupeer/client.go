package sfupeer

import (
	"net"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// What tests use of a client.
type (
	Client   = mediaclient.Client   // a peer
	Options  = mediaclient.Options  // how it behaves
	Event    = mediaclient.Event    // of the server
	Pool     = mediaclient.Pool     // its fixed m-lines
	Shown    = mediaclient.Shown    // a video that it wants in them
	TrackRef = mediaclient.TrackRef // names a track
	Received = mediaclient.Received // what came of a track
	Socket   = mediaclient.Socket   // a client behind a node's websocket
	Session  = mediaclient.Session  // a client that resumes and follows moves
	History  = mediaclient.History  // what has happened to that
	Pause    = mediaclient.Pause    // holds it at a step
	Source   = mediaclient.Source   // a track that it publishes
)

// See package mediaclient.
const (
	Magic      = mediaclient.Magic
	NoKeyFrame = mediaclient.NoKeyFrame
	Dial       = mediaclient.Dial
	Resume     = mediaclient.Resume
)

// OnLoopback keeps a client on this machine, unless its Setting says otherwise.
func OnLoopback(o Options) Options {
	setting := o.Setting
	o.Setting = func(s *webrtc.SettingEngine) {
		s.SetInterfaceFilter(func(name string) bool { return name == "lo" })
		s.SetIPFilter(func(ip net.IP) bool { return ip.IsLoopback() })
		if host := testkit.ThisMachine(); host != nil { // a simulation
			s.SetNet(simnet.PionNet(host.Simulated))
			s.SetInterfaceFilter(nil)
			s.SetIPFilter(nil)
			s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
		}
		if setting != nil {
			setting(s)
		}
	}
	return o
}

// New makes a client on loopback that is not connected.
func New(o Options) (*Client, error) { return mediaclient.New(OnLoopback(o)) }

// Enter is mediaclient.Enter for a client on loopback.
func Enter(api, token string, o Options, change func([]byte) []byte) (*Socket, error) {
	return mediaclient.Enter(api, token, OnLoopback(o), change)
}

// NewSession connects a session on loopback, to each address (host:port) in turn until one takes it.
func NewSession(addresses []string, token string, o Options, sources ...*Source) *Session {
	access := mediaclient.SessionOptions{Addresses: addresses, Token: token, DialLimit: 2 * time.Second, RedialPause: 100 * time.Millisecond}
	return mediaclient.NewSession(access, OnLoopback(o), sources...)
}

// DialSocket opens a peer socket of a node, without a word.
func DialSocket(api string) (*websocket.Conn, error) { return mediaclient.DialSocket(api) }
