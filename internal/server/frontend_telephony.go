package server

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"

	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/server/listener"
	"github.com/fjord-media/fjord/internal/services/telephony"
)

// openTelephony comes before the cluster, whose nodes send their records at once.
func (f *frontend) openTelephony() (err error) {
	if !slices.Contains(f.cfg.ComponentsUsed, room.ComponentSIP) {
		return nil
	}
	log := f.log.Slog("room")
	f.phones = &sip.Agent{IP: f.cfg.SIPIP, Port: f.cfg.SIPPort, FirstPort: f.cfg.SIP.FirstPort, LastPort: f.cfg.SIP.LastPort, Machine: f.disk.Machine, Logger: log}
	f.phones.TLSPort, f.phones.Advise = f.cfg.SIP.TLSPort, adviseSIPPort
	if f.phones.TLSPort != 0 {
		if f.phones.TLS, err = f.sipCertificate(log); err != nil {
			return fmt.Errorf("SIP over TLS: %w", err)
		}
	}
	f.telephony, err = telephony.Open(telephony.Options{
		Agent: f.phones, Participants: &f.participants, Rooms: f.admission.PhoneRooms(), Group: f.group, Logger: log,
		Records:  f.keys.RecordOptions(log),
		Draining: f.draining, AwaitsAgent: f.awaitsAgent, DialIn: f.cfg.SIP.DialIn,
		Running: func(id room.ID) bool { return f.cluster().Owns(id) },
	})
	return err
}

func adviseSIPPort(err error, secure bool) error {
	if secure {
		return listener.AdvisePort(err, "FJ_SIP_TLS_PORT")
	}
	return listener.AdvisePort(err, "FJ_SIP_PORT")
}

// sipCertificate follows renewals, as the other TLS ports do.
func (f *frontend) sipCertificate(log *slog.Logger) (*tls.Config, error) {
	name, cert, key := "FJ_SIP_TLS_CERT_PATH", f.cfg.SIP.TLSCertPath, f.cfg.SIP.TLSKeyPath
	if cert == "" && f.domain.certificate != nil {
		config := f.domain.certificate.Config()
		config.NextProtos = nil // the CA does not validate on this port
		return config, nil
	}
	if cert == "" {
		name, cert, key = "FJ_SSL_CERT_PATH", f.cfg.SSLCertPath, f.cfg.SSLKeyPath
	}
	pair, err := listener.NewCertificate(name, cert, key, log)
	if err != nil {
		return nil, err
	}
	return pair.Config(), nil
}

func (f *frontend) startTelephony() error {
	if f.telephony == nil {
		return nil
	}
	return f.telephony.Start()
}
