package command

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
)

var errMalformed = errors.New("malformed command")

// decoder is the inverse of encoder.
type decoder struct {
	// strict is for requests. It refuses unknown fields, because ignoring one could leave something
	// allowed, and it applies the limits of a REST body. A response may have fields of a later release.
	strict bool
	values int // in an `any`, so far
	depth  int // of the present `any`
}

// decode reads the text of encode into what a pointer points to.
func (d *decoder) decode(text []byte, into any) error {
	var tree any
	if err := jsonvalue.Decode(text, &tree); err != nil {
		return fmt.Errorf("%w: %w", errMalformed, err)
	}
	return d.set(reflect.ValueOf(into).Elem(), tree)
}

func (d *decoder) set(v reflect.Value, tree any) error {
	switch {
	case v.Kind() == reflect.Interface && v.NumMethod() == 0:
		return d.setDynamic(v, tree)
	case tree == nil:
		return nil
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.set(v.Elem(), tree)
	}
	switch tree := tree.(type) {
	case bool:
		if v.Kind() == reflect.Bool {
			v.SetBool(tree)
			return nil
		}
	case json.Number:
		return setNumber(v, string(tree))
	case string:
		return setText(v, tree)
	case []any:
		return d.setList(v, tree)
	case map[string]any:
		if v.Kind() == reflect.Struct {
			return d.setFields(v, tree)
		}
		return d.setMap(v, tree)
	}
	return mismatch(v)
}

func mismatch(v reflect.Value) error { return fmt.Errorf("%w: expected a %s", errMalformed, v.Type()) }

func setNumber(v reflect.Value, text string) error {
	err := errMalformed
	switch {
	case v.CanInt():
		var n int64
		n, err = strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
	case v.CanUint():
		var n uint64
		n, err = strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
	case v.CanFloat():
		var n float64
		n, err = strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(n)
	}
	if err != nil {
		return mismatch(v)
	}
	return nil
}

func setText(v reflect.Value, text string) error {
	err := errMalformed
	switch {
	case v.Kind() == reflect.String:
		text, err = unescape(text)
		v.SetString(text)
	case v.Type() == timeType:
		var at time.Time
		err = at.UnmarshalText([]byte(text))
		v.Set(reflect.ValueOf(at))
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		var data []byte
		data, err = base64.StdEncoding.DecodeString(text)
		v.SetBytes(data)
	}
	if err != nil {
		return mismatch(v)
	}
	return nil
}

func unescape(s string) (string, error) {
	encoded, binary := strings.CutPrefix(s, binaryMark)
	if !binary {
		return s, nil
	}
	data, err := base64.StdEncoding.DecodeString(encoded)
	return string(data), err
}

func (d *decoder) setList(v reflect.Value, list []any) error {
	if v.Kind() != reflect.Slice {
		return mismatch(v)
	}
	v.Set(reflect.MakeSlice(v.Type(), len(list), len(list)))
	for i, element := range list {
		if err := d.set(v.Index(i), element); err != nil {
			return err
		}
	}
	return nil
}

func (d *decoder) setMap(v reflect.Value, object map[string]any) error {
	if v.Kind() != reflect.Map || v.Type().Key().Kind() != reflect.String {
		return mismatch(v)
	}
	v.Set(reflect.MakeMapWithSize(v.Type(), len(object)))
	for name, element := range object {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		if err := errors.Join(setText(key, name), d.set(value, element)); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return nil
}

func (d *decoder) setFields(v reflect.Value, object map[string]any) error {
	for name, element := range object {
		field, known := v.Type().FieldByName(name)
		if known && field.IsExported() && len(field.Index) == 1 {
			if err := d.set(v.Field(field.Index[0]), element); err != nil {
				return err
			}
		} else if d.strict {
			return fmt.Errorf("field %.64q: %w", name, room.ErrUnsupported)
		}
	}
	return nil
}

func (d *decoder) setDynamic(v reflect.Value, tree any) error {
	if d.values++; d.strict && (d.values > room.MaxRequestValues || d.depth > room.MaxRequestDepth) {
		return reason.Errorf(room.ErrTooLarge, "a request may have at most %d values, nested at most %d deep", room.MaxRequestValues, room.MaxRequestDepth)
	}
	t, tree, err := dynamicType(tree)
	if t == nil {
		return err
	}
	value := reflect.New(t).Elem()
	d.depth++
	err = d.set(value, tree)
	d.depth--
	if err != nil {
		return err
	}
	checked, err := d.check(value.Interface())
	v.Set(reflect.ValueOf(&checked).Elem())
	return err
}

// dynamicType splits the form of an `any` into its type, which is nil for null, and its value.
func dynamicType(tree any) (reflect.Type, any, error) {
	switch pair := tree.(type) {
	case nil, bool, string:
		return reflect.TypeOf(tree), tree, nil
	case []any:
		if len(pair) != 2 {
			break
		}
		name, _ := pair[0].(string)
		if dynamicTypes[name] == nil {
			return nil, nil, fmt.Errorf("type %.64q: %w", name, room.ErrUnsupported)
		}
		return dynamicTypes[name], pair[1], nil
	}
	return nil, nil, fmt.Errorf("%w: expected a pair of type and value", errMalformed)
}

// check refuses a value that would make the room fail to write its JSON. It decodes the raw JSON of
// a request, because the limits of rooms measure decoded values.
func (d *decoder) check(value any) (any, error) {
	switch text := value.(type) {
	case json.Number:
		if _, err := json.Marshal(text); err != nil {
			return nil, fmt.Errorf("%w: invalid number", errMalformed)
		}
	case json.RawMessage:
		if text != nil && !json.Valid(text) {
			return nil, fmt.Errorf("%w: invalid JSON", errMalformed)
		}
		if d.strict {
			var decoded any
			_ = jsonvalue.Decode(text, &decoded) // it is valid, or nil
			return decoded, room.CheckValues("a request", decoded)
		}
	}
	return value, nil
}
