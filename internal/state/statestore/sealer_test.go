package statestore

import "testing"

type unusedSealer struct{ Sealer }

func TestNodeWithoutAStoreHasNoSealer(t *testing.T) {
	var s *Store
	s.UseSealer(unusedSealer{})
	if got := s.Sealer(); got != nil {
		t.Errorf("the sealer is %v", got)
	}
}
