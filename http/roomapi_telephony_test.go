package httpapi_test

import (
	"context"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/services/telephony"
	cluster "github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

type noOtherNodes struct{ cluster.Cluster }

func (noOtherNodes) Expected() []cluster.Member                             { return nil }
func (noOtherNodes) Self() cluster.Run                                      { return cluster.Run{} }
func (noOtherNodes) Silent() []string                                       { return nil }
func (noOtherNodes) Others() []cluster.Run                                  { return nil }
func (noOtherNodes) AskAll(context.Context, string, []byte) []cluster.Reply { return nil }

// testTelephony has records, and makes no calls.
func testTelephony(t *testing.T) *telephony.Service {
	t.Helper()
	s, err := telephony.Open(telephony.Options{Rooms: new(httpapi.Admission).PhoneRooms(), Records: sharedrecord.Options{Nodes: noOtherNodes{}}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
