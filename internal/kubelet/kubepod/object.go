package kubepod

import (
	"time"

	"github.com/kubeckpt/ckpt/internal/quantity"
)

// get returns the value of the field with the given Go name. It returns nil if the field is not set, or if o is nil.
func (o *Object) get(name string) any {
	if o != nil {
		for i := range o.members {
			if o.members[i].name == name {
				return o.members[i].value
			}
		}
	}
	return nil
}

// Text returns the string in the field with the given Go name, or "" if it is not set.
func (o *Object) Text(name string) string { s, _ := o.get(name).(string); return s }

// Int returns the integer in the field with the given Go name, or 0 if it is not set.
func (o *Object) Int(name string) int64 { n, _ := o.get(name).(int64); return n }

// Object returns the nested object in the field with the given Go name, or nil if it is not set.
func (o *Object) Object(name string) *Object { inner, _ := o.get(name).(*Object); return inner }

// List returns the objects in the list field with the given Go name. The result is empty if the field is not set.
func (o *Object) List(name string) []*Object {
	list, _ := o.get(name).([]any)
	all := make([]*Object, len(list))
	for i := range list {
		all[i], _ = list[i].(*Object)
	}
	return all
}

// Amounts returns the map of resource quantities in the field with the given Go name, or nil if it is not set.
func (o *Object) Amounts(name string) map[quantity.Resource]quantity.Quantity {
	entries, ok := o.get(name).(map[string]any)
	if !ok {
		return nil
	}
	all := make(map[quantity.Resource]quantity.Quantity, len(entries))
	for key, v := range entries {
		all[quantity.Resource(key)] = v.(*Object).Amount()
	}
	return all
}

// Amount returns the value of a Quantity message, whose only field is called String_. It returns zero if that is not set.
func (o *Object) Amount() quantity.Quantity { q, _ := o.get("String_").(quantity.Quantity); return q }

// Time returns the value of an object of type Timestamp, in whole seconds. It returns the zero time if there is
// none.
func (o *Object) Time() time.Time {
	seconds, ok := o.get("Seconds").(int64)
	if !ok {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}

// NewPod returns an empty pod. The schema is reached through the PodList message, so the pod is created as an item of a
// list that is then discarded.
func NewPod() *Object { return (&Object{message: podList()}).Append("Items") }

// memberNamed returns the member for the field with the given Go name, and adds it if o has none yet. It panics if the
// message has no such field, because the names come from the code and never from input.
func (o *Object) memberNamed(name string) *member {
	for i := range o.message.fields {
		if f := &o.message.fields[i]; f.name == name {
			return o.member(f)
		}
	}
	panic("kubepod: " + o.message.name + " has no field " + name)
}

// Add returns the nested object in the field with the given Go name. It first creates the object if the field is not
// set.
func (o *Object) Add(name string) *Object {
	if inner := o.Object(name); inner != nil {
		return inner
	}
	return o.Append(name)
}

// Append creates an empty object in the field with the given Go name, and returns it. If the field is a list, the
// object is added at its end. Otherwise it replaces the field's value.
func (o *Object) Append(name string) *Object {
	m := o.memberNamed(name)
	inner := &Object{message: m.nested}
	m.set(inner)
	return inner
}

// SetText sets the string field with the given Go name.
func (o *Object) SetText(name, text string) { o.memberNamed(name).set(text) }

// SetAmounts sets the field with the given Go name to a map of resource quantities. It does nothing if amounts is nil.
func (o *Object) SetAmounts(name string, amounts map[quantity.Resource]quantity.Quantity) {
	if amounts == nil {
		return
	}
	m := o.memberNamed(name)
	entries := map[string]any{}
	for key, q := range amounts {
		amount := &Object{message: m.nested}
		amount.SetAmount(q)
		entries[string(key)] = amount
	}
	m.value = entries
}

// SetAmount sets the value of a Quantity message, whose only field is called String_.
func (o *Object) SetAmount(q quantity.Quantity) { o.memberNamed("String_").set(q) }
