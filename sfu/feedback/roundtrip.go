package feedback

import (
	"time"

	"github.com/pion/rtcp"
)

// maxRoundTrip is the longest that is believed: a clock was set, or the report is wrong.
const maxRoundTrip = time.Minute

// RoundTrip is the time that a report block tells of (RFC 3550 §6.4.1) when it arrives at
// a wall clock time; at least the unit of its times, 15 µs. ok is false before the other
// side has got a sender report.
func RoundTrip(r rtcp.ReceptionReport, arrival time.Time) (d time.Duration, ok bool) {
	if r.LastSenderReport == 0 {
		return 0, false
	}
	units := int64(int32(uint32(NTP(arrival)>>16) - r.Delay - r.LastSenderReport))
	d = time.Duration(max(units, 1) * int64(time.Second) / 65536)
	return d, d <= maxRoundTrip
}

// AnswerRRTR answers the receiver reference time report in an extended report (RFC 3611 §4.4,
// §4.5), from which a client that sends no media learns its RTT. delay is the time since the
// report arrived. The result is nil if the report has no such block.
func AnswerRRTR(sender uint32, report *rtcp.ExtendedReport, delay time.Duration) *rtcp.ExtendedReport {
	for _, block := range report.Reports {
		if b, ok := block.(*rtcp.ReceiverReferenceTimeReportBlock); ok {
			answer := rtcp.DLRRReport{SSRC: report.SenderSSRC, LastRR: uint32(b.NTPTimestamp >> 16), DLRR: uint32(delay * 65536 / time.Second)}
			return &rtcp.ExtendedReport{SenderSSRC: sender, Reports: []rtcp.ReportBlock{&rtcp.DLRRReportBlock{Reports: []rtcp.DLRRReport{answer}}}}
		}
	}
	return nil
}
