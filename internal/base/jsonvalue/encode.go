package jsonvalue

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// The defaults of json/v2 would change bytes that clients and stored files rely on, such as null for a nil slice.
var unescaped = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false))

// Encode is json.Marshal, but leaves <, > and & as they are, so users' text keeps its bytes and its size.
func Encode(v any) ([]byte, error) {
	text, err := jsonv2.Marshal(v, unescaped)
	if err != nil {
		return nil, err // text has what preceded the fault
	}
	return text, nil
}
