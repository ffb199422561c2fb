// Package operations reads the operations, options and events of the OpenAPI document, and runs
// operations without a socket. Interfaces other than REST are derived from it.
package operations

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// NodePath precedes the path of an operation that names the room's node.
const NodePath = "/cluster/nodes/{node}"

// Operation is a request of a backend.
type Operation struct {
	ID, Summary  string
	Method, Path string
	// Arguments name the parameters of Path, in order.
	Arguments []string
	// Options has the fields of the body, or else the query parameters. It is nil without both.
	Options *Schema
	InBody  bool
	Result  *Schema // of the response's data; nil: it has none
	OnNode  bool    // it also exists below NodePath
}

// Catalog has the operations that need the API token, except downloads, and the events.
type Catalog struct {
	Operations []Operation        // sorted by ID
	Events     map[string]*Schema // of their data, by type
}

type message struct {
	Content map[string]struct{ Schema *Schema }
}

func (m message) schema() *Schema { return m.Content["application/json"].Schema }

type description struct {
	OperationID, Summary string
	Security             json.RawMessage // set for routes that take no API token
	Responses            map[string]message
	request
}

type request struct {
	Parameters []struct {
		Name, In, Description string
		Required              bool
		Schema                *Schema
	}
	RequestBody message
}

// Read parses the OpenAPI document.
func Read(document []byte) (*Catalog, error) {
	var d struct {
		Paths      map[string]map[string]description
		Components struct{ Schemas components }
	}
	if err := json.Unmarshal(document, &d); err != nil {
		return nil, fmt.Errorf("OpenAPI document: %w", err)
	}
	schemas, c := d.Components.Schemas, &Catalog{Events: map[string]*Schema{}}
	for path, methods := range d.Paths {
		for method, o := range methods {
			ok := o.Responses["200"]
			if download := len(ok.Content) > 0 && ok.schema() == nil; download || o.Security != nil || strings.HasPrefix(path, NodePath+"/room/") {
				continue
			}
			_, onNode := d.Paths[NodePath+path][method]
			c.Operations = append(c.Operations, Operation{
				ID: o.OperationID, Summary: o.Summary, Method: strings.ToUpper(method), Path: path, Arguments: argumentsOf(path), OnNode: onNode,
				Options: schemas.resolve(cmp.Or(o.RequestBody.schema(), o.query())), InBody: o.RequestBody.schema() != nil,
				Result: schemas.resolve(cmp.Or(ok.schema(), o.Responses["201"].schema())).Property("data"),
			})
		}
	}
	slices.SortFunc(c.Operations, func(a, b Operation) int { return cmp.Compare(a.ID, b.ID) })
	for _, event := range schemas.resolve(schemas["WebhookEvent"]).OneOf {
		c.Events[event.Tag()] = event.Property("data")
	}
	return c, nil
}

// Input is what a route reads. Each is nil if the route has none.
type Input struct {
	Method, Path string
	Body, Query  *Schema
}

// ReadInputs parses the requests of all routes of the OpenAPI document.
func ReadInputs(document []byte) (inputs []Input, err error) {
	var d struct {
		Paths      map[string]map[string]request
		Components struct{ Schemas components }
	}
	if err := json.Unmarshal(document, &d); err != nil {
		return nil, fmt.Errorf("OpenAPI document: %w", err)
	}
	for path, methods := range d.Paths {
		for method, o := range methods {
			inputs = append(inputs, Input{strings.ToUpper(method), path, d.Components.Schemas.resolve(o.RequestBody.schema()), d.Components.Schemas.resolve(o.query())})
		}
	}
	return inputs, nil
}

func (o request) query() (s *Schema) {
	for _, p := range o.Parameters {
		if p.In != "query" {
			continue
		}
		if s == nil {
			s = &Schema{Type: "object", Properties: map[string]*Schema{}}
		}
		p.Schema.Description = p.Description
		if s.Properties[p.Name] = p.Schema; p.Required {
			s.Required = append(s.Required, p.Name)
		}
	}
	return s
}

// argumentsOf names the id of /peer/{id} peer_id.
func argumentsOf(path string) (names []string) {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if segment == "{id}" {
			names = append(names, segments[i-1]+"_id")
		} else if strings.HasPrefix(segment, "{") {
			names = append(names, strings.Trim(segment, "{}"))
		}
	}
	return names
}
