package main

import (
	"cmp"
	"go/ast"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// gates returns each feature gate as the table has it: beta,on,needs:OTHER.
func (c *code) gates() map[string]string {
	names, states, needs := map[string]string{}, map[string]string{}, map[string][]string{}
	named, registered := c.features()
	for _, path := range named {
		walk(c, path, func(v *ast.ValueSpec) {
			if len(v.Values) == 1 && text(v.Values[0]) != "" {
				names[v.Names[0].Name] = text(v.Values[0])
			}
		})
	}
	for _, path := range registered {
		walk(c, path, func(kv *ast.KeyValueExpr) {
			list, _ := kv.Value.(*ast.CompositeLit)
			gate := names[name(kv.Key)]
			if list == nil || gate == "" {
				return
			}
			for _, e := range list.Elts {
				spec, is := e.(*ast.CompositeLit)
				if !is { // a gate that this one needs
					needs[gate] = append(needs[gate], names[name(e)])
				} else if state := c.state(spec); state != "" {
					states[gate] = state // the last is that of the newest release
				}
			}
		})
	}
	for gate, all := range needs {
		if slices.Sort(all); states[gate] != "" {
			states[gate] += ",needs:" + strings.Join(all, "+")
		}
	}
	return states
}

// state is what a gate is from some release on; "": that release is newer, or only for
// clusters without older ones.
func (c *code) state(spec *ast.CompositeLit) string {
	stage, on, locked := "ga", "off", ""
	for _, e := range spec.Elts {
		kv, _ := e.(*ast.KeyValueExpr)
		if kv == nil {
			return ""
		}
		minor, _ := strconv.Atoi(strings.TrimPrefix(text(kv.Value), "1."))
		switch value := name(kv.Value); name(kv.Key) {
		case "Version":
			if minor > c.minor {
				return ""
			}
		case "MinCompatibilityVersion":
			if minor >= c.minor {
				return ""
			}
		case "PreRelease":
			stage = strings.ToLower(value)
		case "Default":
			on = map[string]string{"true": "on", "false": "off"}[value]
		case "LockToDefault":
			if value == "true" {
				locked = ",locked"
			}
		}
	}
	return stage + "," + on + locked
}

// flags returns the kinds of flags by name.
func (c *code) flags() map[string]string {
	flags := map[string]string{}
	for _, path := range []string{"k8s.io/kubernetes/cmd/kubelet/app/options", "k8s.io/component-base/logs/api/v1", "k8s.io/component-base/logs", "k8s.io/component-base/version/verflag"} {
		walk(c, path, func(call *ast.CallExpr) {
			kind, is := strings.CutSuffix(strings.TrimSuffix(name(call.Fun), "P"), "Var")
			if is && len(call.Args) > 2 && text(call.Args[1]) != "" {
				flags[text(call.Args[1])] = strings.ToLower(cmp.Or(kind, "value"))
			}
		})
	}
	return flags
}

// fields returns the Go types of the configuration's fields by path.
func (c *code) fields() map[string]string {
	fields := map[string]string{}
	c.addFields(fields, "", "k8s.io/kubelet/config/v1beta1", "KubeletConfiguration")
	return fields
}

func (c *code) addFields(fields map[string]string, prefix, path, typeName string) {
	t, file := c.declared(path, typeName)
	if t == nil {
		return
	}
	s, _ := t.Type.(*ast.StructType)
	if s == nil {
		return
	}
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			continue
		}
		tag, _ := strconv.Unquote(f.Tag.Value)
		json, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
		text, path, of := c.typeOf(f.Type, path, file)
		if json == "-" {
			continue
		}
		if json == "" {
			c.addFields(fields, prefix, path, of)
			continue
		}
		fields[prefix+json] = text
		c.addFields(fields, prefix+json+".", path, of)
	}
}

// declared finds a type of a package, and the file that it is in.
func (c *code) declared(path, name string) (found *ast.TypeSpec, in *ast.File) {
	for _, file := range c.files(path) {
		ast.Inspect(file, func(n ast.Node) bool {
			t, is := n.(*ast.TypeSpec)
			if is && t.Name.Name == name {
				found, in = t, file
			}
			_, isFunc := n.(*ast.FuncDecl)
			return found == nil && !is && !isFunc
		})
	}
	return found, in
}

// typeOf spells a type as the table does: "v1.Duration", or "string:v1beta1.Kind" for a
// basic type with a name. It also returns where the type is declared, apart from pointers
// and lists.
func (c *code) typeOf(e ast.Expr, path string, file *ast.File) (text, in, name string) {
	switch t := e.(type) {
	case *ast.StarExpr:
		return c.typeOf(t.X, path, file)
	case *ast.ArrayType:
		text, in, name = c.typeOf(t.Elt, path, file)
		return "[]" + text, in, name
	case *ast.MapType:
		key, _, _ := c.typeOf(t.Key, path, file)
		value, _, _ := c.typeOf(t.Value, path, file)
		return "map[" + key + "]" + value, "", ""
	case *ast.SelectorExpr:
		if imported := importPath(file, t.X.(*ast.Ident).Name); imported != "" {
			return c.typeOf(t.Sel, imported, file)
		}
	case *ast.Ident:
		text = t.Name
		if declared, _ := c.declared(path, text); declared != nil {
			text = lastOf(path) + "." + text
			if basic, is := declared.Type.(*ast.Ident); is {
				text = basic.Name + ":" + text
			}
		}
		return text, path, t.Name
	}
	return "?", "", ""
}

// importPath returns the package that a file imports under a name; "": none.
func importPath(file *ast.File, name string) string {
	for _, i := range file.Imports {
		path, _ := strconv.Unquote(i.Path.Value)
		alias := lastOf(path)
		if i.Name != nil {
			alias = i.Name.Name
		}
		if alias == name {
			return path
		}
	}
	return ""
}

func lastOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }
