package migrate_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/migrate"
)

type first struct{ Claims map[string]string }

type second struct{ Claims map[string][]string }

type third struct {
	second
	Node string
}

var (
	v1beta1 = migrate.First[first]("v1beta1")
	v1      = migrate.Next(v1beta1, "v1", func(old first) (second, error) {
		now := second{map[string][]string{}}
		for uid, device := range old.Claims {
			if device == "" {
				return now, errors.New("a claim without a device")
			}
			now.Claims[uid] = []string{device}
		}
		return now, nil
	}, func(now second) first {
		old := first{map[string]string{}}
		for uid, devices := range now.Claims {
			old.Claims[uid] = strings.Join(devices, ",")
		}
		return old
	})
	v2 = migrate.Next(v1, "v2", func(old second) (third, error) { return third{old, "?"}, nil }, nil)
)

func TestDecode(t *testing.T) {
	for _, c := range []struct{ version, text, want string }{
		{"v1beta1", `{"Claims":{"a":"x"}}`, "{{map[a:[x]]} ?}"},
		{"v1", `{"Claims":{"a":["x","y"]},"New":1}`, "{{map[a:[x y]]} ?}"},
		{"v2", `{"Claims":{"a":["x"]},"Node":"n"}`, "{{map[a:[x]]} n}"},
		{"v1beta1", `{"Claims":{"a":""}}`, "from version v1beta1 to v1: a claim without a device"},
		{"v1", `{"Claims":1}`, "version v1: json: cannot unmarshal number"},
		{"v3", `{}`, `version "v3" is not known here, only ["v2" "v1" "v1beta1"]`},
	} {
		got, err := v2.Decode(migrate.Document{Version: c.version, JSON: []byte(c.text)})
		text := fmt.Sprint(got)
		if err != nil {
			text = err.Error()
		}
		if !strings.HasPrefix(text, c.want) {
			t.Errorf("%s %s gives %s, want %s", c.version, c.text, text, c.want)
		}
	}
	// What was read can be written to, also where the text says nothing or null.
	for _, d := range []migrate.Document{{"v1beta1", []byte(`{}`)}, {"v1", []byte(`{"Claims":null}`)}, {"v2", []byte("null")}} {
		got, err := v2.Decode(d)
		if err != nil || got.Claims == nil {
			t.Errorf("%s: got %v and the error %v, want a map that is not nil", d.JSON, got, err)
		}
	}
}

func TestEncode(t *testing.T) {
	docs, err := v1.Encode(second{map[string][]string{"a": {"x", "y"}}})
	want := []migrate.Document{{"v1", []byte(`{"Claims":{"a":["x","y"]}}`)}, {"v1beta1", []byte(`{"Claims":{"a":"x,y"}}`)}}
	if err != nil || !reflect.DeepEqual(docs, want) {
		t.Errorf("got %s, %v", docs, err)
	}
	// There is no step down from v2, and a nil map is written as one without entries.
	docs, err = v2.Encode(third{Node: "n"})
	if err != nil || len(docs) != 1 || string(docs[0].JSON) != `{"Claims":{},"Node":"n"}` {
		t.Errorf("got %s, %v", docs, err)
	}
	if _, err := migrate.First[any]("v1").Encode(func() {}); err == nil {
		t.Error("a function was written")
	}
	type ring struct {
		M    map[string]int
		Next *ring
	}
	r := &ring{}
	r.Next = r
	if _, err := migrate.First[*ring]("v1").Encode(r); err == nil {
		t.Error("a value that contains itself was written")
	}
}

func TestCheck(t *testing.T) {
	same := func(s first) (first, error) { return s, nil }
	for _, name := range []string{"v1", "v12", "v1alpha1", "v2beta3", "", "1", "v0", "v01", "v1rc1", "v1beta", "v1beta0", "V1", "v1 ", "checksum"} {
		valid := slices.Contains([]string{"v1", "v12", "v1alpha1", "v2beta3", ""}, name)
		if err := migrate.First[int](name).Check(); (err == nil) != valid {
			t.Errorf("%q: got the error %v, want valid: %v", name, err, valid)
		}
		if valid && migrate.Next(migrate.First[first](name), migrate.First[int](name).Name(), same, nil).Check() == nil {
			t.Errorf("%q is taken twice", name)
		}
	}
}
