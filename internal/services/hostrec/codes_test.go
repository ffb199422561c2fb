package hostrec

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestSentencesHaveCodes(t *testing.T) {
	for code, o := range map[string]outcome{
		"retrying":      {Failure: "no bucket", Retrying: true},
		"incomplete":    {Failure: "no bucket", Location: "a/meeting.mp4"},
		"failed":        {Failure: "no bucket", Problem: "a gap"},
		"stopped":       {},
		"stopped-empty": {Location: "a/meeting.mp4"},
	} {
		r := room.Room{Attributes: map[string]string{startKey + "a": encode(start{At: 1}), outcomeKey + "a": encode(o)}}
		got := Index{}.List(t.Context(), Within(r, 0, 0), time.Time{}, 1)[0]
		if got.ProblemCode != code || got.ProblemDetail != o.Failure || !strings.Contains(got.Problem, o.Failure) {
			t.Errorf("%s: the list has %+v", code, got)
		}
		if (got.WarningCode == "had-problem") != (o.Problem != "") || got.WarningDetail != o.Problem {
			t.Errorf("%s: the list has %+v", code, got)
		}
	}
}
