package phones

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestListUpdatesIgnoreTheSpelling(t *testing.T) {
	service, err := telephony.Open(telephony.Options{Rooms: Rooms(nil), Records: sharedrecord.Options{Nodes: alone{}}})
	if err != nil {
		t.Fatal(err)
	}
	trunk, err := service.PutTrunk(t.Context(), telephony.Trunk{
		Direction: telephony.Inbound, Numbers: []string{"+1 100"},
		AllowedCallers: []string{"+1 (202) 555-0111", "+1 (202) 555-0122"}, AllowedAddresses: []string{"192.0.2.1/32", "192.0.2.2"},
	})
	if err != nil {
		t.Fatal(err)
	}
	got, err := API{Service: service}.updateInbound(t.Context(), &lkpb.UpdateSIPInboundTrunkRequest{
		SipTrunkId: trunk.ID,
		Action: &lkpb.UpdateSIPInboundTrunkRequest_Update{Update: &lkpb.SIPInboundTrunkUpdate{
			Numbers:          &lkpb.ListUpdate{Add: []string{"1100", "+1 200"}},
			AllowedNumbers:   &lkpb.ListUpdate{Remove: []string{"+12025550111"}},
			AllowedAddresses: &lkpb.ListUpdate{Remove: []string{"192.0.2.1"}},
		}},
	})
	lists := slices.Concat(got.Numbers, got.AllowedNumbers, got.AllowedAddresses)
	if want := []string{"+1 100", "+1 200", "+1 (202) 555-0122", "192.0.2.2"}; err != nil || !slices.Equal(lists, want) {
		t.Errorf("the lists have %q, want %q: %v", lists, want, err)
	}
}
