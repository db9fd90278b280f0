package record

import (
	"bytes"
	"net/netip"
	"reflect"
	"testing"
)

func TestSubjects(t *testing.T) {
	check, err := ParseCheck("https:/health name=www.example.org")
	if err != nil {
		t.Fatal(err)
	}
	a := netip.MustParseAddr("192.0.2.10")
	for _, tt := range []struct {
		subject Subject
		want    string
	}{
		{SubjectOf(a, &check), "192.0.2.10 https:/health name=www.example.org"},
		{SubjectOf(a, nil), "192.0.2.10"},
		{SubjectOfTarget(MustName("LB.provider.example")), "lb.provider.example."},
		{SubjectOfTarget(MustName("192.0.2.10.")), "192.0.2.10."},
	} {
		if string(tt.subject) != tt.want {
			t.Errorf("got %q, want %q", tt.subject, tt.want)
		}
		a, c, target, err := tt.subject.Split()
		again := SubjectOfTarget(target)
		if target == "" {
			again = SubjectOf(a, &c)
		}
		if err != nil || again != tt.subject {
			t.Errorf("%q was split as %q, %v", tt.subject, again, err)
		}
	}
	for _, bad := range []Subject{"", "lb.provider.example", "LB.example.", "192.0.2.10 ", "192.0.2.10 https", "192.0.2.10 icmp:"} {
		if _, _, _, err := bad.Split(); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestObservationRoundTrip(t *testing.T) {
	for _, o := range []Observation{
		{State: Down, Since: 1766400000, By: "3 of 3 nodes"},
		{State: Drained, Since: 1, Until: 1 << 40, By: "admin"},
		{Since: 5, By: "node a", Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}},
	} {
		b := o.Encode()
		got, err := DecodeObservation(b)
		if err != nil || !reflect.DeepEqual(got, o) {
			t.Errorf("got %+v, %v, want %+v", got, err, o)
		}
		for n := range len(b) {
			if got, err := DecodeObservation(b[:n]); err == nil && !bytes.Equal(got.Encode(), b[:n]) {
				t.Errorf("%d of %d bytes were read as %+v", n, len(b), got)
			}
		}
	}
}

// A decoded observation must encode to the same bytes, or nodes could store different forms.
func FuzzDecodeObservation(f *testing.F) {
	f.Add((&Observation{State: Down, By: "a", Since: 1}).Encode())
	f.Add((&Observation{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := DecodeObservation(b); err == nil && !bytes.Equal(o.Encode(), b) {
			t.Fatalf("%x was read as %+v, which is %x", b, o, o.Encode())
		}
	})
}
