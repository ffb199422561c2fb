package fields

import (
	"encoding/json"
	"reflect"
	"testing"
)

const document = `{"paths":{"/room/{id}":{"post":{
	"parameters":[{"name":"limit","in":"query","schema":{"type":"integer"}}],
	"requestBody":{"content":{"application/json":{"schema":{"type":"object","properties":{
		"name":{"type":"string"},
		"labels":{"type":"object","additionalProperties":{"type":"string"}},
		"message":{"type":"object"}
	}}}}}
}}}}`

func readRequest(t *testing.T) Request {
	t.Helper()
	requests, err := Read([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	return requests[Route{"POST", "/room/:id"}]
}

func TestQueryParametersAreKnownFields(t *testing.T) {
	r := readRequest(t)
	if warnings := r.Known.Faults(map[string]any{"limit": "1"}); len(warnings) > 0 || !reflect.DeepEqual(r.Query, Of("limit")) {
		t.Errorf("%q, with the parameters %v", warnings, r.Query)
	}
}

func TestValuesGetTheirDocumentedTypes(t *testing.T) {
	type object = map[string]any
	number := json.Number("7")
	got := object{"limit": "7", "name": number, "labels": object{"a": number}, "message": object{"a": number}, "unknown": number}
	want := object{"limit": number, "name": "7", "labels": object{"a": "7"}, "message": object{"a": number}, "unknown": number}

	readRequest(t).Convert(got)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%#v, want %#v", got, want)
	}
}
