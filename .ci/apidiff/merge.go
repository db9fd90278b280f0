package main

import (
	"go/token"
	"go/types"
	"iter"
	"strings"
)

// Merged names contain the path of their package. The prefix determines whether they are exported.
const exportedPrefix, unexportedPrefix = "Exported:", "unexported:"

// mergedPath is the import path of the merged package.
const mergedPath = "github.com/eider-dns/eider"

// merger copies the declarations of a module into one package. Generic declarations are not copied,
// and are therefore compared with the paths of their types.
type merger struct {
	module string
	merged *types.Package
	copies map[*types.Named]*types.Named
}

func newMerger(module string) *merger {
	return &merger{module, types.NewPackage(mergedPath, "merged"), map[*types.Named]*types.Named{}}
}

// mergedName returns the name of a declaration in the merged package.
func (m *merger) mergedName(o types.Object) string {
	name := strings.TrimPrefix(o.Pkg().Path(), m.module+"/") + "." + o.Name()
	if o.Exported() && !isInternal(o.Pkg()) { // other types are compared where an exported declaration refers to them
		return exportedPrefix + name
	}
	return unexportedPrefix + name
}

func isInternal(p *types.Package) bool { return strings.Contains(p.Path()+"/", "/internal/") }

// addPackage adds the exported declarations of p.
func (m *merger) addPackage(p *types.Package) {
	for _, name := range p.Scope().Names() {
		o := p.Scope().Lookup(name)
		if !o.Exported() {
			continue
		}
		name, t := m.mergedName(o), m.copyType(o.Type())
		switch o := o.(type) {
		case *types.Const:
			m.merged.Scope().Insert(types.NewConst(token.NoPos, m.merged, name, t, o.Val()))
		case *types.Var:
			m.merged.Scope().Insert(types.NewVar(token.NoPos, m.merged, name, t))
		case *types.Func:
			m.merged.Scope().Insert(types.NewFunc(token.NoPos, m.merged, name, t.(*types.Signature)))
		case *types.TypeName: // an alias; copyNamed has already inserted other types
			m.merged.Scope().Insert(types.NewTypeName(token.NoPos, m.merged, name, t))
		}
	}
}

// copyType returns t with the named types of the module replaced by their copies.
func (m *merger) copyType(t types.Type) types.Type {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return m.copyNamed(t)
	case *types.Pointer:
		return types.NewPointer(m.copyType(t.Elem()))
	case *types.Slice:
		return types.NewSlice(m.copyType(t.Elem()))
	case *types.Array:
		return types.NewArray(m.copyType(t.Elem()), t.Len())
	case *types.Map:
		return types.NewMap(m.copyType(t.Key()), m.copyType(t.Elem()))
	case *types.Chan:
		return types.NewChan(t.Dir(), m.copyType(t.Elem()))
	case *types.Signature:
		if t.TypeParams().Len() > 0 {
			return t
		}
		return m.copySignature(nil, t)
	case *types.Struct:
		return types.NewStruct(m.copyVars(t.Fields()), nil)
	case *types.Interface:
		if !t.IsMethodSet() {
			return t
		}
		var methods []*types.Func
		for f := range t.Methods() {
			methods = append(methods, types.NewFunc(token.NoPos, m.merged, f.Name(), m.copySignature(nil, f.Signature())))
		}
		return types.NewInterfaceType(methods, nil).Complete()
	default:
		return t
	}
}

func (m *merger) copyNamed(t *types.Named) types.Type {
	if t.TypeArgs().Len() > 0 {
		var args []types.Type
		for arg := range t.TypeArgs().Types() {
			args = append(args, m.copyType(arg))
		}
		instance, _ := types.Instantiate(nil, t.Origin(), args, false) // fails only with validation
		return instance
	}
	if p := t.Obj().Pkg(); p == nil || !strings.HasPrefix(p.Path()+"/", m.module+"/") || t.TypeParams().Len() > 0 {
		return t
	}
	if copied := m.copies[t]; copied != nil {
		return copied
	}
	copied := types.NewNamed(types.NewTypeName(token.NoPos, m.merged, m.mergedName(t.Obj()), nil), nil, nil)
	m.copies[t] = copied
	m.merged.Scope().Insert(copied.Obj())
	copied.SetUnderlying(m.copyType(t.Underlying()))
	for f := range t.Methods() {
		receiver := types.NewVar(token.NoPos, m.merged, "", m.copyType(f.Signature().Recv().Type()))
		copied.AddMethod(types.NewFunc(token.NoPos, m.merged, f.Name(), m.copySignature(receiver, f.Signature())))
	}
	return copied
}

func (m *merger) copySignature(receiver *types.Var, s *types.Signature) *types.Signature {
	params, results := m.copyVars(s.Params().Variables()), m.copyVars(s.Results().Variables())
	return types.NewSignatureType(receiver, nil, nil, types.NewTuple(params...), types.NewTuple(results...), s.Variadic())
}

// copyVars copies fields or parameters.
func (m *merger) copyVars(vars iter.Seq[*types.Var]) (copies []*types.Var) {
	for v := range vars {
		copies = append(copies, types.NewField(token.NoPos, m.merged, v.Name(), m.copyType(v.Type()), v.Embedded()))
	}
	return copies
}
