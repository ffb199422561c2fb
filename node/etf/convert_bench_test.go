package etf

import (
	"encoding/json"
	"fmt"
	"testing"
)

type benchItem struct {
	_       struct{} `etf:"Shop.Item"`
	ID      int
	SKU     string
	Price   float64
	InStock bool
	Tags    []string
}

// BenchmarkConvert has each step of a call with 1,000 structs, beside encoding/json.
func BenchmarkConvert(b *testing.B) {
	items := make([]benchItem, 1000)
	for i := range items {
		items[i] = benchItem{ID: i, SKU: fmt.Sprint("sku-", i), Price: float64(i) / 4, InStock: true, Tags: []string{"fruit", "fresh"}}
	}

	term, _ := FromGo(items)
	body, atoms := withAtomList(b, term)
	decoder := NewDecoder(DecoderOptions{NoCopy: true})
	received, _, _ := decoder.KeepBody(body, atoms)
	text, _ := json.Marshal(items)

	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"KeepBody", func() error { _, _, err := decoder.KeepBody(body, atoms); return err }},
		{"ToGo", func() error { return ToGo(received, new([]benchItem)) }},
		{"ToGo of terms", func() error { return ToGo(term, new([]benchItem)) }},
		{"json.Unmarshal", func() error { return json.Unmarshal(text, new([]benchItem)) }},
		{"Marshal", func() error { _, err := Marshal(items); return err }},
		{"FromGo", func() error { _, err := FromGo(items); return err }},
		{"json.Marshal", func() error { _, err := json.Marshal(items); return err }},
	} {
		b.Run(step.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := step.run(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
