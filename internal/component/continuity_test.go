package component

import "testing"

func TestLostCallIsReportedOnce(t *testing.T) {
	first := NewSeat(SeatOptions{})
	if err := first.Dial(nil, "+123"); err != nil {
		t.Fatal(err)
	}
	var reports []CallStatus
	s := first
	for range 2 {
		s = NewSeat(SeatOptions{Previous: s.Saved(), Call: func(c CallStatus) { reports = append(reports, c) }})
		s.ReportLostCall()
	}
	if len(reports) != 1 || reports[0].Reason != CallFailed || reports[0].PhoneNumber != "+123" {
		t.Errorf("reports: %v", reports)
	}
	if err := s.Dial(nil, "+123"); err != nil {
		t.Errorf("dial again: %v", err)
	}
}
