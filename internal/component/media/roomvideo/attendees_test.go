package roomvideo

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// slotLab arranges the slots of tracks as the director does, without decoding them.
type slotLab struct {
	t         *testing.T
	room      *sfu.Room
	members   map[string]*sfu.Member
	tracks    []*sfu.Track
	attendees attendees
	slots     []slot
	now       int64
}

type performer struct {
	id  string
	lab *slotLab
}

func (p performer) Info() sfu.EndpointInfo { return sfu.EndpointInfo{ID: p.id, Type: "test"} }

func (performer) Evicted(error) {}

func (p performer) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		p.lab.members[p.id] = joined.Member
	}
}

func newSlotLab(t *testing.T) *slotLab {
	room, err := sfupeer.NewLab(t).Engine.NewRoom(sfu.RoomOptions{ID: "r"})
	if err != nil {
		t.Fatal(err)
	}
	return &slotLab{t: t, room: room, members: map[string]*sfu.Member{}}
}

func (s *slotLab) publish(owner string, kind sfu.Kind) *sfu.Track {
	s.t.Helper()
	if s.members[owner] == nil {
		if err := s.room.AddEndpoint(performer{owner, s}); err != nil {
			s.t.Fatal(err)
		}
	}
	codec := map[sfu.Kind]string{sfu.Audio: "opus", sfu.Video: "VP8"}[kind]
	tracks, err := s.members[owner].Publish(sfu.TrackConfig{ID: fmt.Sprint(kind, s.now), Kind: kind, Codec: codec, ClockRate: 48000})
	if err != nil {
		s.t.Fatal(err)
	}
	s.tracks = append(s.tracks, tracks...)
	return tracks[0]
}

func (s *slotLab) mute(t *sfu.Track, by sfu.MutedBy) { s.members[t.Owner()].MuteTrack(t.ID(), by) }

func (s *slotLab) remove(gone ...*sfu.Track) {
	s.tracks = slices.DeleteFunc(s.tracks, func(t *sfu.Track) bool { return slices.Contains(gone, t) })
}

// expect takes the owners of the slots after some time, with placeholders in parentheses.
func (s *slotLab) expect(after time.Duration, want string) {
	s.t.Helper()
	s.now += int64(after)
	var videos []slot
	for _, t := range s.tracks {
		if t.Kind() == sfu.Video && t.MutedBy() == "" {
			videos = append(videos, slot{track: t, tile: newTile(vp8Size, smallSize()), seen: s.now})
		}
	}
	s.attendees.follow(s.tracks, func(owner string) bool { return owner != "file" }, s.now)
	s.slots = keepSlots(s.slots, append(videos, s.attendees.placeholders(videos, s.now)...), s.tracks, s.now)
	var got []string
	for _, slot := range s.slots {
		got = append(got, fmt.Sprintf(map[bool]string{false: "%s", true: "(%s)"}[slot.placeholder], slot.track.Owner()))
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("the slots are %v, want %s", got, want)
	}
}

func TestParticipantKeepsItsPlaceWithoutACamera(t *testing.T) {
	s := newSlotLab(t)
	ann, annAudio, bob, eve := s.publish("ann", sfu.Video), s.publish("ann", sfu.Audio), s.publish("bob", sfu.Video), s.publish("eve", sfu.Audio)
	s.expect(planPeriod, "ann bob")
	s.mute(ann, sfu.MutedByServer)
	s.expect(planPeriod, "(ann) bob")
	s.mute(ann, "")
	s.expect(time.Minute, "ann bob")
	s.remove(ann) // as in a move
	s.expect(planPeriod, "ann bob")
	s.expect(returnWait, "(ann) bob")
	ann = s.publish("ann", sfu.Video)
	s.expect(time.Minute, "ann bob")

	eve.SetSpeech(true)
	s.expect(planPeriod, "ann bob (eve)")
	eve.SetSpeech(false)
	s.mute(bob, sfu.MutedByServer)
	s.expect(time.Minute, "ann (bob) (eve)")
	if got := s.attendees.speakersWithout([]*sfu.Track{ann}); !slices.Equal(got, []*sfu.Track{eve}) {
		t.Errorf("%d placeholders may become large, want that of the speaker", len(got))
	}
	s.remove(ann, annAudio, bob)
	s.expect(time.Minute, "(eve)")
}

func TestParticipantWithoutAudioLevelsGetsATile(t *testing.T) {
	s := newSlotLab(t)
	for _, owner := range []string{"listener", "file", "muted", "encoder"} {
		s.publish(owner, sfu.Audio) // has sent nothing yet
		feed, err := s.members[owner].Feed(sfu.TrackConfig{ID: "fed", Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
		if err != nil {
			t.Fatal(err)
		}
		if owner == "listener" {
			feed.SetLevel(127)
		}
		if err := feed.Write([]byte{0xf8, 0xff, 0xfe}, 960, false); err != nil {
			t.Fatal(err)
		}
		if owner == "muted" {
			s.mute(feed.Track(), sfu.MutedByServer)
		}
		s.tracks = append(s.tracks, feed.Track())
	}
	s.expect(planPeriod, "(encoder)")
}

func TestVideosAndSpeakersComeFirstInAFullGrid(t *testing.T) {
	s := newSlotLab(t)
	s.mute(s.publish("muted", sfu.Video), sfu.MutedByServer)
	s.expect(planPeriod, "(muted)")
	const cameras = "a b c d e f g h i j k l m n o"
	for owner := range strings.FieldsSeq(cameras) {
		s.publish(owner, sfu.Video)
	}
	s.expect(planPeriod, "(muted) "+cameras)
	s.publish("speaker", sfu.Audio).SetSpeech(true)
	s.expect(planPeriod, cameras+" (speaker)")
	last := s.publish("p", sfu.Video)
	s.expect(planPeriod, cameras+" p")
	s.remove(last)
	s.expect(planPeriod, cameras+" p")
	s.expect(returnWait, cameras+" (speaker)")
}
