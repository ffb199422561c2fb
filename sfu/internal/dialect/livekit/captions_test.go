package livekit

import (
	"bytes"
	"compress/flate"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

func packetOf(t testing.TB, text string) *lkpb.DataPacket {
	t.Helper()
	p := &lkpb.DataPacket{}
	if err := prototext.Unmarshal([]byte(text), p); err != nil {
		t.Fatal(err)
	}
	return p
}

func finality(value string) string {
	return fmt.Sprintf(`attributes {key: %q value: %q}`, finalAttribute, value)
}

func header(fields string) string {
	return `stream_header {stream_id: "s" topic: "lk.transcription" text_header {} attributes {key: "lk.segment_id" value: "A"} ` + fields + `}`
}

func chunk(content string) string {
	return fmt.Sprintf(`stream_chunk {stream_id: "s" content: %q}`, content)
}
func trailer(fields string) string { return `stream_trailer {stream_id: "s" ` + fields + `}` }

func deflate(text string) string {
	var out bytes.Buffer
	w, _ := flate.NewWriter(&out, flate.BestSpeed)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return out.String()
}

type transcriptCase struct {
	packets []string
	want    string // the segments, with a full stop if they are final
}

func transcriptCases() map[string]transcriptCase {
	interim, final, end := header(finality("false")), header(finality("true")), trailer("")
	packed, long := deflate("hello"), strings.Repeat("word ", 819)
	return map[string]transcriptCase{
		"revisions of a user": {[]string{interim, chunk("hell"), end, interim, chunk("hello"), end, final, chunk("Hello"), end}, "A hell|A hello|A Hello."},
		"additions in Python": {[]string{interim, chunk("Hi"), trailer(finality("true"))}, "A Hi|A Hi."},
		"additions in Node":   {[]string{interim, chunk("Hi"), chunk(" you"), end}, "A Hi|A Hi you|A Hi you."},
		"no attributes":       {[]string{`stream_header {stream_id: "s" topic: "lk.transcription" text_header {}}`, chunk("Hi"), end}, "s Hi|s Hi."},
		"aborted":             {[]string{interim, chunk("Hi"), trailer(`reason: "failed"`)}, "A Hi|A Hi."},
		"empty":               {[]string{final, end}, ""},
		"split character":     {[]string{interim, chunk("a\xc3"), chunk("\xa9\xff")}, "A a|A aé\uFFFD"},
		"JSON":                {[]string{interim, chunk(`{"text":"Hi","start_time":1}` + "\n" + `{"te`), chunk(`xt":" you"}` + "\n"), chunk("!"), end}, "A Hi|A Hi you|A Hi you!."},
		"inline":              {[]string{header(`inline_content: "Hi"`), chunk("more")}, "A Hi."},
		"inline, compressed":  {[]string{header(fmt.Sprintf(`compression: DEFLATE_RAW inline_content: %q`, packed))}, "A hello."},
		"compressed":          {[]string{header(`compression: DEFLATE_RAW`), chunk(packed[:2]), chunk(packed[2:]), end}, "A hello."},
		"long":                {[]string{interim, chunk(long), chunk("and more"), end}, "A " + long + "|A " + long + ".|A+1 and more|A+1 and more."},
		"encrypted":           {[]string{header(`encryption_type: GCM`), chunk("Hi"), end}, ""},
		"another topic":       {[]string{`stream_header {stream_id: "s" topic: "lk.chat" text_header {}}`, chunk("Hi"), end}, ""},
	}
}

func TestStreamsBecomeSegments(t *testing.T) {
	for name, c := range transcriptCases() {
		var reader transcripts
		var got []string
		for _, text := range c.packets {
			for _, s := range reader.read(packetOf(t, text)) {
				got = append(got, s.ID+" "+s.Text+map[bool]string{true: "."}[s.Final])
			}
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestStreamsThatNeverEndAreBounded(t *testing.T) {
	var reader transcripts
	for n := range 2 * maxTranscripts {
		reader.read(packetOf(t, fmt.Sprintf(`stream_header {stream_id: "%d" topic: "lk.transcription" text_header {}}`, n)))
	}
	if len(reader.open) != maxTranscripts {
		t.Errorf("%d streams are open", len(reader.open))
	}

	reader.read(packetOf(t, header("compression: DEFLATE_RAW")))
	reader.read(packetOf(t, chunk(deflate(strings.Repeat("a", 10<<20)))))
	list := reader.read(packetOf(t, chunk(strings.Repeat("a", maxTranscriptInput))))
	if len(list) != maxTranscriptInput/dialect.MaxCaptionText || len(reader.open) != maxTranscripts-1 {
		t.Errorf("a stream above the limit has given %d segments, and %d streams are open", len(list), len(reader.open))
	}
}

func TestDeprecatedTranscriptionsCountOnlyWithoutStreams(t *testing.T) {
	const deprecated = `transcription {transcribed_participant_identity: "self" segments {id: "B" text: "old"}}`
	for want, packets := range map[string][]string{
		"old old": {deprecated},
		"new":     {deprecated, `participant_identity: "self" ` + header(`inline_content: "new"`)},
	} {
		c := newClient(t, everything())
		read := func(text string) {
			c.Session.Client.(*call).captions.read(packetOf(t, text))
			c.Run()
		}
		for _, text := range packets {
			read(text)
		}
		c.Session.Pass(streamWait)
		read(deprecated)

		var got []string
		for _, caption := range c.Session.Captions {
			got = append(got, caption.Text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestACaptionIsAStreamThatLiveKitsRulesRead(t *testing.T) {
	for _, final := range []bool{false, true} {
		var reader transcripts
		var got []segment
		for _, payload := range encodeCaption(dialect.Caption{Speaker: "peer", ID: "1", Text: "Hé", Final: final}, "ana") {
			p := &lkpb.DataPacket{}
			if err := proto.Unmarshal(payload, p); err != nil {
				t.Fatal(err)
			}
			got = append(got, reader.read(p)...)
		}
		if len(got) != 1 || got[0].Identity != "ana" || got[0].ID != "peer/1" || got[0].Text != "Hé" || got[0].Final != final || len(reader.open) > 0 {
			t.Errorf("final %t: %+v", final, got)
		}
	}
}

func FuzzTranscripts(f *testing.F) {
	const separator = "\x00|\x00"
	for _, c := range transcriptCases() {
		var input []byte
		for _, text := range c.packets {
			encoded, _ := proto.Marshal(packetOf(f, text))
			input = slices.Concat(input, encoded, []byte(separator))
		}
		f.Add(input)
	}

	f.Fuzz(func(t *testing.T, input []byte) {
		var reader transcripts
		for encoded := range bytes.SplitSeq(input, []byte(separator)) {
			p := &lkpb.DataPacket{}
			if proto.Unmarshal(encoded, p) != nil {
				continue
			}
			for _, s := range append(reader.read(p), deprecatedSegments(p)...) {
				if len(s.Text) > dialect.MaxCaptionText || !utf8.ValidString(s.Text) {
					t.Fatalf("a segment has %d bytes: %.100q", len(s.Text), s.Text)
				}
			}
		}
	})
}
