package tally

import (
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestUnionCountsEachItemOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		distinct := map[Item]bool{}
		sets := make([]Set, 3)
		for i := range sets {
			var items []Item
			for range random.IntN(40) {
				item := Item{math.MaxUint64 * random.Uint64N(3), random.Uint64N(20) - 10} // around both ends of the numbers
				items, distinct[item] = append(items, item), true
			}

			text, err := Of(items...).MarshalText()
			if err == nil {
				err = sets[i].UnmarshalText(text)
			}
			if err != nil || !reflect.DeepEqual(sets[i], Of(items...)) {
				t.Fatalf("%v arrives as %v: %v", items, sets[i], err)
			}
		}
		if got := Union(sets...).Len(); got != len(distinct) {
			t.Fatalf("%v have %d items, want %d", sets, got, len(distinct))
		}
	}
}

func TestText(t *testing.T) {
	items := []Item{{9, 200_000}}
	for seq := range uint64(100_000) {
		items = append(items, Item{7, seq + 1})
	}
	if text, err := Of(items...).MarshalText(); string(text) != "BwGfjQYCv5oMAA==" {
		t.Errorf("%s: %v", text, err)
	}

	for what, text := range map[string]string{
		"no base64": "!", "a part of a range": "BwE=", "too long a range": "BwH/////Dw==", "a range that wraps around": "B////////////wEB",
	} {
		if err := new(Set).UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%s is accepted", what)
		}
	}
}
