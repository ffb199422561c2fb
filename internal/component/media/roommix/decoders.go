package roommix

import (
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

const (
	phonePiece = PhoneRate / 50
	// keptPieces lets each phone catch up after a stall of the process.
	keptPieces = int64((liveBacklog + stallWait) / Paced)
)

// Decoders decodes each track once for all phones of a node. A phone then only sums up the tracks
// that it may hear. The zero value is ready.
type Decoders struct {
	mu     sync.Mutex
	tracks []*decoded // the track of each changes when its publisher moves
}

// decoded is the recent audio of a track. It has no goroutine: the first phone that needs a piece decodes it.
type decoded struct {
	phones int // guarded by Decoders.mu

	mu     sync.Mutex
	reader *reader
	err    error // of the reader
	pieces [keptPieces]piece
}

type piece struct {
	frame   int64
	audible bool
	pcm     [phonePiece]float32
}

// listener is the source of one phone.
type listener struct {
	decoders *Decoders
	from     *decoded
	mixer    *sound.Mixer
}

func (d *Decoders) open(s *component.Seat, t *sfu.Track, o Output, mixer *sound.Mixer) (source, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := slices.IndexFunc(d.tracks, func(from *decoded) bool { return from.reader.track() == t })
	if at < 0 {
		decoder, err := sound.NewMonoDecoder(PhoneRate)
		if err != nil {
			return nil, err
		}
		v := voice{decoder: decoder, mixer: sound.NewMonoMixer(mixer.Position(), PhoneRate), conversation: true}
		at, d.tracks = len(d.tracks), append(d.tracks, &decoded{reader: newReader(s, t, o, v)})
	}
	from := d.tracks[at]
	from.phones++
	return listener{d, from, mixer}, nil
}

func (l listener) track() *sfu.Track { return l.from.reader.track() }

func (l listener) close() {
	l.decoders.mu.Lock()
	defer l.decoders.mu.Unlock()
	l.from.phones--
	if l.from.phones == 0 {
		l.decoders.tracks = slices.DeleteFunc(l.decoders.tracks, func(d *decoded) bool { return d == l.from })
		l.from.reader.close()
	}
}

// receive does nothing, because decodePiece reads the track.
func (listener) receive() {}

// stop does nothing, because other phones read the track too.
func (listener) stop() {}

// lacks is false, because a phone does not wait.
func (listener) lacks(int64) bool { return false }

// mix adds one piece, which is the period of a phone.
func (l listener) mix(until int64) error {
	d, frame := l.from, l.mixer.Position()
	d.mu.Lock()
	defer d.mu.Unlock()
	if frame-d.reader.mixer.Position() >= int64(liveBacklog/Paced)*phonePiece {
		d.reader.mixer.Skip(frame)
	}
	for d.reader.mixer.Position() <= frame {
		sound.PhoneQueue.Do(d.decodePiece)
	}
	if p := d.pieceAt(frame); p.frame == frame && p.audible {
		l.mixer.Add(frame, p.pcm[:])
	}
	if errors.Is(d.err, io.EOF) && until < d.reader.placed.End {
		return nil
	}
	return d.err
}

func (d *decoded) pieceAt(frame int64) *piece { return &d.pieces[frame/phonePiece%keptPieces] }

// decodePiece cannot wait for a packet that is missing, so it conceals it.
func (d *decoded) decodePiece() {
	r := d.reader
	until := position(r.mixer) + int64(Paced)
	r.receive()
	d.err = r.mix(until)
	if d.err == nil {
		r.concealUntil(until)
	}
	p := d.pieceAt(r.mixer.Position())
	p.frame = r.mixer.Position()
	r.mixer.Take(p.pcm[:])
	p.audible = slices.ContainsFunc(p.pcm[:], func(v float32) bool { return v != 0 })
}
