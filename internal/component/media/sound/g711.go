package sound

import "github.com/bluenviron/mediacommon/v2/pkg/codecs/g711"

// FromG711 decodes the sound of telephones: A-law, or µ-law (ITU-T G.711).
func FromG711(payload []byte, mulaw bool) []int16 {
	var lpcm []byte // big-endian
	if mulaw {
		(*g711.Mulaw)(&lpcm).Unmarshal(payload)
	} else {
		(*g711.Alaw)(&lpcm).Unmarshal(payload)
	}
	pcm := make([]int16, len(lpcm)/2)
	for i := range pcm {
		pcm[i] = int16(lpcm[2*i])<<8 | int16(lpcm[2*i+1])
	}
	return pcm
}

// ToG711 encodes it.
func ToG711(pcm []int16, mulaw bool) []byte {
	lpcm := make([]byte, 0, 2*len(pcm))
	for _, v := range pcm {
		lpcm = append(lpcm, byte(uint16(v)>>8), byte(v))
	}
	var payload []byte
	if mulaw {
		payload, _ = g711.Mulaw(lpcm).Marshal() // fails for odd lengths only
	} else {
		payload, _ = g711.Alaw(lpcm).Marshal()
	}
	return payload
}
