package transcript_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// clientLog is one client's part of a transcript.
type clientLog struct {
	t         *testing.T
	lines     []string // of the current step
	effects   []string // of the current step; they follow its events, because their order among those is not defined
	transient []event  // of the current step; see client.dependsOnTiming
	aliases   map[string]string
	counts    map[string]int    // of aliases, by class
	sections  map[string]string // of the last answer, by mid
}

func newClientLog(t *testing.T) *clientLog {
	return &clientLog{t: t, aliases: map[string]string{}, counts: map[string]int{}, sections: map[string]string{}}
}

// alias numbers the random values of a class by their first use. So a transcript shows whether an
// SSRC or an ICE password has changed.
func (l *clientLog) alias(class, value string) string {
	key := class + " " + value
	if l.aliases[key] == "" {
		l.counts[class]++
		l.aliases[key] = fmt.Sprintf("%s#%d", class, l.counts[class])
	}
	return l.aliases[key]
}

func (l *clientLog) record(direction string, e event) {
	l.lines = append(l.lines, l.format(direction, e)...)
}

func (l *clientLog) format(direction string, e event) []string {
	var sdp []string
	line := direction + " " + e.Type
	if e.custom {
		line = direction + " custom/" + e.Type
	}
	if data := l.normalize(decode[any](l.t, e.Data), e.Type, &sdp); data != nil {
		line += " " + string(encode(l.t, data))
	}
	lines := []string{line}
	for _, s := range sdp {
		lines = append(lines, "     "+s)
	}
	return lines
}

// normalize replaces random values and measurements, and moves a description to sdp. Only the event's
// own fields are visited in a random order, and no two of them have aliases of the same class.
func (l *clientLog) normalize(value any, eventType string, sdp *[]string) any {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			l.normalize(item, eventType, sdp)
		}
	case object:
		for name, field := range v {
			text := fmt.Sprint(field)
			switch name {
			case "resumeId", "resume":
				v[name] = l.alias("resume", text)
			case "username", "password":
				v[name] = l.alias(name, text)
			case "serverPort":
				v[name] = l.alias("port", text)
			case "candidate":
				v[name] = l.replaceRandom(text)
			case "estimation", "reason":
				v[name] = "measured"
			case "sdp":
				delete(v, name)
				if eventType == "sdpOffer" {
					*sdp = l.summarizeOffer(text)
				} else {
					*sdp = l.condenseAnswer(text)
				}
			default:
				l.normalize(field, eventType, sdp)
			}
		}
	}
	return value
}

// randomValues are those of an SDP answer. Each group of a pattern is one value.
var randomValues = []struct {
	class   string
	pattern *regexp.Regexp
}{
	{"session", regexp.MustCompile(`^o=- (\d+)`)},
	{"ufrag", regexp.MustCompile(`^ice-ufrag:(\S+)`)},
	{"pwd", regexp.MustCompile(`^ice-pwd:(\S+)`)},
	{"fingerprint", regexp.MustCompile(`^fingerprint:\S+ (\S+)`)},
	{"port", regexp.MustCompile(`^candidate:.* (\d+) typ`)},
	{"msid", regexp.MustCompile(`msid:(\S+) (\S+)`)},
	{"cname", regexp.MustCompile(`cname:(\S+)`)},
	{"ssrc", regexp.MustCompile(`^ssrc:(\d+)`)},
	{"ssrc", regexp.MustCompile(`^ssrc-group:FID (\d+) (\d+)`)},
}

func (l *clientLog) replaceRandom(line string) string {
	for _, r := range randomValues {
		at := r.pattern.FindStringSubmatchIndex(line)
		replaced, end := "", 0
		for i := 2; i < len(at); i += 2 {
			replaced += line[end:at[i]] + l.alias(r.class, line[at[i]:at[i+1]])
			end = at[i+1]
		}
		line = replaced + line[end:]
	}
	return line
}

// sdpSections returns the lines of the session and of each m-line, without "a=".
func sdpSections(sdp string) [][]string {
	sections := [][]string{nil}
	for line := range strings.SplitSeq(strings.TrimSuffix(sdp, "\r\n"), "\r\n") {
		if strings.HasPrefix(line, "m=") {
			sections = append(sections, nil)
		}
		last := &sections[len(sections)-1]
		*last = append(*last, strings.TrimPrefix(line, "a="))
	}
	return sections
}

// condenseAnswer keeps all of an answer, with one line for each section. It does not repeat an
// m-line that the previous answer had.
func (l *clientLog) condenseAnswer(sdp string) (lines []string) {
	for _, section := range sdpSections(sdp) {
		mid := ""
		for i, line := range section {
			section[i] = l.replaceRandom(line)
			if strings.HasPrefix(line, "mid:") {
				mid = line
			}
		}
		text := strings.Join(section, " | ")
		if mid != "" && l.sections[mid] == text {
			lines = append(lines, mid+" as before")
			continue
		}
		l.sections[mid] = text
		lines = append(lines, text)
	}
	return lines
}

var offerAttribute = regexp.MustCompile(`^(mid:|simulcast:send|(sendonly|recvonly|sendrecv|inactive)$)`)

// summarizeOffer keeps what the scenario decides. The rest of an offer is Pion's.
func (l *clientLog) summarizeOffer(sdp string) []string {
	ufrag := ""
	var parts []string
	for _, section := range sdpSections(sdp)[1:] {
		part, _, _ := strings.Cut(section[0], " ")
		for _, line := range section {
			if offerAttribute.MatchString(line) {
				part += " " + line
			}
			if value, ok := strings.CutPrefix(line, "ice-ufrag:"); ok {
				ufrag = l.alias("client-ufrag", value)
			}
		}
		parts = append(parts, part)
	}
	return []string{ufrag + " | " + strings.Join(parts, " | ")}
}
