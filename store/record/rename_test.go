package record

import (
	"bytes"
	"strings"
	"testing"
)

func TestRDataUnder(t *testing.T) {
	from := MustName("old.test")
	to := MustName("new.example")
	join := func(parts ...string) []byte { return []byte(strings.Join(parts, "")) }
	inside := string(MustName("ns.old.test"))
	outside := string(MustName("ns.bold.test"))
	moved := string(MustName("ns.new.example"))
	for _, tt := range []struct {
		rule    string
		t       Type
		in, out []byte
	}{
		{"a name inside", TypeNS, join(inside), join(moved)},
		{"a name outside", TypeNS, join(outside), join(outside)},
		{"after a number", TypeMX, join("\x00\x05", inside), join("\x00\x05", moved)},
		{"both names of an SOA", TypeSOA, join(inside, inside, strings.Repeat("\x01", 20)), join(moved, moved, strings.Repeat("\x01", 20))},
		{
			"before parameters", TypeSVCB, join("\x00\x01", inside, "\x00\x03\x00\x02\x01\xbb"),
			join("\x00\x01", moved, "\x00\x03\x00\x02\x01\xbb"),
		},
		{
			"after strings", TypeNAPTR, join("\x00\x01\x00\x01", "\x01u", "\x01e", "\x00", inside),
			join("\x00\x01\x00\x01", "\x01u", "\x01e", "\x00", moved),
		},
		{"a health check", TypePool, join("192.0.2.1 check=https:/ name=old.test"), join("192.0.2.1 check=https:/ name=new.example")},
		{"a pool without a check", TypePool, join("192.0.2.1"), join("192.0.2.1")},
		{"no names", TypeA, join("\x01\x02\x03\x04"), join("\x01\x02\x03\x04")},
		{"invalid rdata", TypeMX, join("\x00"), nil},
	} {
		if got := RDataUnder(tt.t, tt.in, from, to); !bytes.Equal(got, tt.out) {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.out)
		}
	}
	long := MustName(strings.TrimSuffix(strings.Repeat("a23456789.", 24), "."))
	if got := RDataUnder(TypeNS, []byte(inside+""), from, long); got != nil && !Name(got).Valid() {
		t.Errorf("a name that is too long: %q", got)
	}
	if got := MustName("x.OLD.test").Under(from, to); got != MustName("x.new.example") {
		t.Errorf("different case: %v", got)
	}
}
