package feedback

import (
	"testing"
	"time"

	"github.com/pion/rtcp"
)

// TestRoundTrip: the time between a sender report and the answer to it, without that in
// which the client kept it.
func TestRoundTrip(t *testing.T) {
	sent := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	report := rtcp.ReceptionReport{LastSenderReport: uint32(NTP(sent) >> 16), Delay: 65536 / 2}
	if d, ok := RoundTrip(report, sent.Add(580*time.Millisecond)); !ok || d < 79*time.Millisecond || d > 81*time.Millisecond {
		t.Errorf("%v, %v", d, ok)
	}
	if d, ok := RoundTrip(report, sent.Add(499*time.Millisecond)); !ok || d <= 0 || d > time.Millisecond {
		t.Errorf("with a clock that was set back: %v, %v", d, ok)
	}
	if _, ok := RoundTrip(rtcp.ReceptionReport{}, sent); ok {
		t.Error("a client that has got no report yet")
	}
	if d, ok := RoundTrip(report, sent.Add(2*time.Minute)); ok {
		t.Errorf("%v is believed", d)
	}
}

func TestAnswerRRTR(t *testing.T) {
	report := &rtcp.ExtendedReport{SenderSSRC: 7}
	if answer := AnswerRRTR(1, report, 0); answer != nil {
		t.Errorf("no reference time: %v", answer)
	}
	report.Reports = append(report.Reports, &rtcp.ReceiverReferenceTimeReportBlock{NTPTimestamp: 0x1111_2222_3333_4444})
	got := AnswerRRTR(1, report, time.Second/2).Reports[0].(*rtcp.DLRRReportBlock).Reports[0]
	if got != (rtcp.DLRRReport{SSRC: 7, LastRR: 0x2222_3333, DLRR: 0x8000}) {
		t.Errorf("%+v", got)
	}
}
