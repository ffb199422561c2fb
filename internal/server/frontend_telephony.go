package server

import (
	"slices"

	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/room"
)

// openTelephony comes before the cluster, whose nodes send their records at once.
func (f *frontend) openTelephony() (err error) {
	if !slices.Contains(f.cfg.ComponentsUsed, room.ComponentSIP) {
		return nil
	}
	log := f.log.Slog("room")
	f.phones = &sip.Agent{IP: f.cfg.SIPIP, Port: f.cfg.SIPPort, FirstPort: f.cfg.SIP.FirstPort, LastPort: f.cfg.SIP.LastPort, Machine: f.disk.Machine, Logger: log}
	f.telephony, err = telephony.Open(telephony.Options{
		Agent: f.phones, Participants: &f.participants, Rooms: f.admission.PhoneRooms(), Group: f.group, Logger: log,
		Records:  f.keys.RecordOptions(f.recordings.Uploads, log),
		Draining: f.draining, AwaitsAgent: f.awaitsAgent,
		Running: func(id room.ID) bool { return f.cluster().Owns(id) },
	})
	return err
}

func (f *frontend) startTelephony() error {
	if f.telephony == nil {
		return nil
	}
	return f.telephony.Start(f.cfg.SIP.DialIn)
}
