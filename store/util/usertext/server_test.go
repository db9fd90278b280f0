package usertext

import "testing"

func TestServerHasAnAddressAndAPort(t *testing.T) {
	for text, want := range map[string]string{
		"192.0.2.1":          "192.0.2.1:53",
		"192.0.2.1@5353":     "192.0.2.1:5353",
		"192.0.2.1:5353":     "192.0.2.1:5353",
		"::ffff:192.0.2.1":   "192.0.2.1:53",
		"2001:db8::1:54":     "[2001:db8::1:54]:53",
		"2001:db8::1@5353":   "[2001:db8::1]:5353",
		"[2001:db8::1]":      "[2001:db8::1]:53",
		"[2001:db8::1]:5353": "[2001:db8::1]:5353",
	} {
		if got, err := ParseServer(text, 53); err != nil || got.String() != want {
			t.Errorf("%s: got %v, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "ns.test", "192.0.2.1@", "192.0.2.1@0", "192.0.2.1:65536", "192.0.2.1:1@2", "::", "224.0.0.1"} {
		if got, err := ParseServer(text, 53); err == nil {
			t.Errorf("%s: got %v, want an error", text, got)
		}
	}
}
