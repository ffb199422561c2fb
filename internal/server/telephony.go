package server

import (
	"slices"

	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/room"
)

// openTelephony comes before the cluster, whose nodes send their records at once.
func (f *frontend) openTelephony() (err error) {
	s := f.server
	if !slices.Contains(s.cfg.ComponentsUsed, room.ComponentSIP) {
		return nil
	}
	log := s.log.Slog("room")
	f.phones = &sip.Agent{IP: s.cfg.SIPIP, Port: s.cfg.SIPPort, FirstPort: s.cfg.SIP.FirstPort, LastPort: s.cfg.SIP.LastPort, Machine: s.disk.Machine, Logger: log}
	f.telephony, err = telephony.Open(telephony.Options{
		Agent: f.phones, Participants: &f.participants, Rooms: f.admission.PhoneRooms(), Group: f.group, Logger: log,
		Records:  f.keys.RecordOptions(f.recordings.Uploads, log),
		Draining: func() bool { return s.rooms.Draining() },
	})
	return err
}

func (f *frontend) startTelephony() error {
	if f.telephony == nil {
		return nil
	}
	return f.telephony.Start(f.server.cfg.SIP.DialIn)
}
