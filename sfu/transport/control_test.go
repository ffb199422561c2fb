package transport

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"testing"

	psrtp "github.com/pion/srtp/v3"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
)

func TestMovesKeepTheSRTCPReplayWindow(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, profile := range []psrtp.ProtectionProfile{psrtp.ProtectionProfileAeadAes128Gcm, psrtp.ProtectionProfileAes128CmHmacSha1_80} {
		material := make([]byte, srtp.Profile(profile).MaterialSize())
		k, _, err := srtp.Profile(profile).Split(material)
		check(err)
		client, err := psrtp.CreateContext(k.Key, k.Salt, profile)
		check(err)
		keys := append(binary.BigEndian.AppendUint16(nil, uint16(profile)), material...)
		wire := []byte(`{"Indexes":{}}`) // no SRTCP has arrived yet
		var sent [][]byte
		for node, packets := range []int{3, 0, 2} {
			session, err := listen(t, Options{}).NewSession("peer", silent{})
			check(err)
			var state Inherited
			check(json.Unmarshal(wire, &state))
			check(session.Import(keys, state))
			for i, packet := range sent {
				if _, err := session.control.in.Open(bytes.Clone(packet)); err == nil {
					t.Errorf("%v: node %d accepts packet %d again", profile, node, i)
				}
			}
			for range packets {
				pli, err := client.EncryptRTCP(nil, []byte{0x81, 206, 0, 2, 0, 0, 0, 1, 0, 0, 0, 7}, nil)
				check(err)
				_, err = session.control.in.Open(bytes.Clone(pli))
				check(err)
				sent = append(sent, pli)
			}
			keys, state = session.Export()
			wire, err = json.Marshal(state)
			check(err)
		}
	}
}
