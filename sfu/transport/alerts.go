package transport

import (
	"bytes"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol"
	"github.com/pion/dtls/v3/pkg/protocol/alert"
	"github.com/pion/dtls/v3/pkg/protocol/recordlayer"

	"github.com/fjord-media/fjord/sfu/internal/dtlsrecord"
)

// A client's close_notify gets one in response, and ends DTLS (RFC 5246 §7.2.1). It does not end the
// session: a client also closes a connection that it is about to replace.

var closeNotifyAlert = []byte{byte(alert.Warning), byte(alert.CloseNotify)}

func isAlert(record []byte) bool { return protocol.ContentType(record[0]) == protocol.ContentTypeAlert }

func isFatal(payload []byte) bool { return len(payload) == 2 && alert.Level(payload[0]) == alert.Fatal }

func (d *dtlsEnd) keepKeys(state *dtls.State) error {
	keys, err := dtlsrecord.Derive(state)
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.keys = &keys
	return nil
}

// takeAlert takes a datagram after Pion's DTLS has ended, for a session without Records.
func (d *dtlsEnd) takeAlert(datagram []byte) {
	d.mu.Lock()
	keys := d.keys
	d.mu.Unlock()
	if keys == nil || !isAlert(datagram) {
		return
	}
	var layer dtlsrecord.Layer // it only opens, so it uses no nonce
	records, err := recordlayer.UnpackDatagram(datagram)
	if err != nil || layer.Start(*keys) != nil {
		return
	}
	if payload, ok := layer.Open(bytes.Clone(records[0])); ok && bytes.Equal(payload, closeNotifyAlert) {
		d.mu.Lock()
		d.keys = nil
		d.mu.Unlock()
		d.session.CloseNotify()
	}
}
