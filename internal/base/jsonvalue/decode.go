package jsonvalue

import (
	"bytes"
	"encoding/json"
)

// Decode reads numbers as json.Number, as REST does, so that metadata and options keep every digit.
func Decode(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}
