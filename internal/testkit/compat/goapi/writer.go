package goapi

import (
	"bytes"
	"fmt"
	"go/types"
	"iter"
	"slices"
	"strings"
)

// writer writes the file of one package, which is called p there.
type writer struct {
	of    *types.Package
	names map[string]string // of imported packages, by path
	taken map[string]bool
	body  bytes.Buffer
	uses  int
}

func newWriter(p *types.Package) *writer {
	return &writer{of: p, names: map[string]string{}, taken: map[string]bool{"p": true, "f": true, "c": true, "v": true}}
}

func (w *writer) file() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "package uses\n\nimport (\n\tp %q\n", w.of.Path())
	var lines []string
	for path, name := range w.names {
		lines = append(lines, fmt.Sprintf("\t%s %q\n", name, path))
	}
	slices.Sort(lines)
	fmt.Fprintf(&b, "%s)\n\n%s", strings.Join(lines, ""), w.body.Bytes())
	return b.Bytes()
}

// use writes a line that uses the name.
func (w *writer) use(name, format string, args ...any) {
	w.uses++
	fmt.Fprintf(&w.body, format+" // %s\n", append(args, name)...)
}

// exact writes a line that holds the type t. Where other modules cannot write it
// down, their programs use the name without it, and so does the line.
func (w *writer) exact(name string, t types.Type, typed, plain string) {
	if nameable(t) {
		w.use(name, typed, w.text(t))
		return
	}
	w.use(name, "%s", plain)
}

func (w *writer) text(t types.Type) string { return types.TypeString(t, w.qualify) }

// qualify names a package in the file.
func (w *writer) qualify(p *types.Package) string {
	if p == w.of {
		return "p"
	}
	name, ok := w.names[p.Path()]
	if !ok {
		for name = p.Name(); w.taken[name]; {
			name += "_"
		}
		w.taken[name], w.names[p.Path()] = true, name
	}
	return name
}

// unnamed is a signature without the names of parameters, and with the receiver
// as the first one.
func unnamed(recv types.Type, s *types.Signature) *types.Signature {
	strip := func(first types.Type, t *types.Tuple) *types.Tuple {
		var vars []*types.Var
		if first != nil {
			vars = append(vars, types.NewParam(0, nil, "", first))
		}
		for v := range t.Variables() {
			vars = append(vars, types.NewParam(0, nil, "", v.Type()))
		}
		return types.NewTuple(vars...)
	}
	return types.NewSignatureType(nil, nil, nil, strip(recv, s.Params()), strip(nil, s.Results()), s.Variadic())
}

// nameable says whether a program of another module can write the type down.
func nameable(t types.Type) bool {
	visible := func(o *types.TypeName) bool {
		return o.Pkg() == nil || o.Exported() && !isInternal(o.Pkg().Path())
	}
	switch t := t.(type) {
	case *types.Basic:
		return t.Kind() != types.UnsafePointer
	case *types.TypeParam:
		return true
	case *types.Alias:
		return visible(t.Obj()) && each(t.TypeArgs().Types())
	case *types.Named:
		return visible(t.Obj()) && each(t.TypeArgs().Types())
	case *types.Map:
		return nameable(t.Key()) && nameable(t.Elem())
	case interface{ Elem() types.Type }: // pointer, slice, array, channel
		return nameable(t.Elem())
	case *types.Signature:
		return each(typesOf(t.Params())) && each(typesOf(t.Results()))
	case *types.Struct:
		for f := range t.Fields() {
			if !f.Exported() || !nameable(f.Type()) {
				return false
			}
		}
		return true
	case *types.Interface:
		for m := range t.Methods() {
			if !m.Exported() || !nameable(m.Signature()) {
				return false
			}
		}
		return t.IsMethodSet()
	}
	return false
}

func each(all iter.Seq[types.Type]) bool {
	for t := range all {
		if !nameable(t) {
			return false
		}
	}
	return true
}

func typesOf(t *types.Tuple) iter.Seq[types.Type] {
	return func(yield func(types.Type) bool) {
		for v := range t.Variables() {
			if !yield(v.Type()) {
				return
			}
		}
	}
}
