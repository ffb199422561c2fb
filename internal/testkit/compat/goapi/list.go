package goapi

import (
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"strings"
)

// suffix of the files of a list. They are no .go files: nothing builds them by
// accident.
const suffix = ".go.txt"

// Write writes the list into folder, a file for each package.
func (m *Module) Write(folder string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	for _, path := range m.packages {
		p, err := m.imports.Import(path)
		if err != nil {
			return err
		}
		name := strings.ReplaceAll(m.short(path), "/", "-") + suffix
		if name == suffix {
			name = p.Name() + suffix // the module's root
		}
		w := newWriter(p)
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				w.object(o)
			}
		}
		if w.uses == 0 {
			continue
		}
		if err := os.WriteFile(filepath.Join(folder, name), w.file(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// object writes the uses of a package-level name.
func (w *writer) object(o types.Object) {
	name := o.Name()
	switch o := o.(type) {
	case *types.Const:
		w.constant(o)
	case *types.Var:
		w.exact(name, o.Type(), "var _ *%s = &p."+name, "var _ = &p."+name)
	case *types.Func:
		w.function(name, o.Signature())
	case *types.TypeName:
		// An alias is the only way to the methods of an internal type, so it stands for that type.
		if o.IsAlias() && !isInternalType(o.Type()) {
			w.exact(name, types.Unalias(o.Type()), "var _ *%s = (*p."+name+")(nil)", "type _ = p."+name)
			return
		}
		w.defined(name, types.Unalias(o.Type()))
	}
}

func isInternalType(t types.Type) bool {
	named, ok := types.Unalias(t).(*types.Named)
	return ok && named.Obj().Pkg() != nil && isInternal(named.Obj().Pkg().Path())
}

func (w *writer) function(name string, s *types.Signature) {
	if s.TypeParams().Len() == 0 {
		w.exact(name, unnamed(nil, s), "var _ %s = p."+name, "var _ = p."+name)
		return
	}
	declared, used := w.parameters(s.TypeParams())
	w.exact(name, unnamed(nil, s), "func _"+declared+"() { var _ %s = p."+name+used+" }", "func _"+declared+"() { _ = p."+name+used+" }")
}

// parameters are type parameters as they are declared, and as they are used.
func (w *writer) parameters(list *types.TypeParamList) (declared, used string) {
	var with, names []string
	for p := range list.TypeParams() {
		with = append(with, p.Obj().Name()+" "+w.text(p.Constraint()))
		names = append(names, p.Obj().Name())
	}
	return "[" + strings.Join(with, ", ") + "]", "[" + strings.Join(names, ", ") + "]"
}

func (w *writer) constant(o *types.Const) {
	basic, ok := o.Type().(*types.Basic)
	if ok && basic.Info()&types.IsUntyped != 0 && basic.Info()&types.IsInteger != 0 && len(o.Val().ExactString()) > 18 {
		w.use(o.Name(), "const _ = p.%s", o.Name()) // may be no int
		return
	}
	w.exact(o.Name(), types.Default(o.Type()), "func _() { const c = p."+o.Name()+"; v := c; var _ *%s = &v }", "const _ = p."+o.Name())
}

// defined writes the uses of a type: what it is made of, and its methods.
func (w *writer) defined(name string, t types.Type) {
	if named, ok := t.(*types.Named); ok && named.TypeParams().Len() > 0 {
		declared, used := w.parameters(named.TypeParams())
		w.use(name, "func _%s(p.%s%s) {}", declared, name, used)
		return
	}
	w.use(name, "type _ = p.%s", name)
	switch under := t.Underlying().(type) {
	case *types.Struct:
		w.fields(name, under)
		if types.Comparable(t) && types.NewMethodSet(t).Lookup(nil, "String") != nil { // such as a pid
			w.use(name+" (as a key)", "type _ = map[p.%s]bool", name)
		}
	case *types.Interface:
		w.implemented(name, under)
	default:
		if nameable(under) {
			w.use(name+" (underlying type)", "type is%s[_ ~%s] struct{}; type _ = is%s[p.%s]", name, w.text(under), name, name)
		}
	}
	w.methods(name, t)
}

// fields writes and reads each by its name.
func (w *writer) fields(name string, s *types.Struct) {
	for f := range s.Fields() {
		if f.Exported() {
			w.exact(name+"."+f.Name(), f.Type(),
				fmt.Sprintf("func _(f %%s) { f = p.%s{%s: f}.%s }", name, f.Name(), f.Name()), fmt.Sprintf("var _ = p.%s{}.%s", name, f.Name()))
		}
	}
}

// implemented has a type with the methods of today take the part of the
// interface: a method more would break those who implement it.
func (w *writer) implemented(name string, i *types.Interface) {
	if !i.IsMethodSet() {
		return // a constraint: its existence has to do
	}
	var methods []*types.Func
	for m := range i.Methods() {
		if !m.Exported() {
			return // nobody else can implement it
		}
		methods = append(methods, types.NewFunc(m.Pos(), nil, m.Name(), unnamed(nil, m.Signature())))
	}
	if all := types.NewInterfaceType(methods, nil).Complete(); nameable(all) {
		w.use(name+" (implemented)", "var _ p.%s = %s(nil)", name, w.text(all))
	}
}

// methods writes each as a method expression, of the value where that has it.
func (w *writer) methods(name string, t types.Type) {
	ofValue := types.NewMethodSet(t)
	all := ofValue
	if !types.IsInterface(t) {
		all = types.NewMethodSet(types.NewPointer(t))
	}
	for m := range all.Methods() {
		f := m.Obj().(*types.Func)
		if !f.Exported() {
			continue
		}
		recv, expr := t, "p."+name
		if ofValue.Lookup(f.Pkg(), f.Name()) == nil {
			recv, expr = types.NewPointer(t), "(*p."+name+")"
		}
		expr += "." + f.Name()
		w.exact(name+"."+f.Name(), unnamed(recv, f.Signature()), "var _ %s = "+expr, "var _ = "+expr)
	}
}
