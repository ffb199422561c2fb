package seed

import "testing"

func TestRand(t *testing.T) {
	first := func(soak, seed string) uint64 {
		t.Setenv("FJORD_SOAK", soak)
		t.Setenv("FJORD_SEED", seed)
		return Rand(t).Uint64()
	}
	fixed, soak := first("", ""), first("1", "")
	if first("", "") != fixed {
		t.Error("the default seed varies")
	}
	if first("1", "") == soak {
		t.Error("FJORD_SOAK=1 uses a fixed seed")
	}
	if replay := first("1", "7"); replay != first("", "7") || replay == fixed {
		t.Error("FJORD_SEED is ignored")
	}
}
