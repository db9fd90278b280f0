package signer

import (
	"fmt"
	"strings"
	"testing"
)

func TestPolicyText(t *testing.T) {
	for _, tt := range []struct{ text, want, fault string }{
		{"on", "on", ""},
		{" ON , Ed25519", "on,ed25519", ""},
		{"ksk+zsk", "on,ksk+zsk", ""},
		{"ecdsa,validity=14d,propagation=10m,ksk+zsk", "on,ecdsa,ksk+zsk,validity=14d,propagation=10m", ""},
		{"nsec3-optout", "on,nsec3-optout", ""},
		{"nsec,nsec3", "", "mutually exclusive"},
		{"ksk+zsk,zsk=90d", "on,ksk+zsk,zsk=90d", ""},
		{"zsk=90d", "", "requires ksk+zsk"},
		{"validity=36h", "on,validity=36h", ""},
		{"multi-signer=192.0.2.1,multi-signer=192.0.2.2@5353", "on,multi-signer=192.0.2.1,multi-signer=192.0.2.2@5353", ""},
		{"multi-signer=auto", "", "invalid name server"},
		{"off,multi-signer=192.0.2.1", "", "off cannot be combined"},
		{"off", "off", ""},
		{"off,force", "off,force", ""},
		{"off,ed25519", "off,ed25519", ""},
		{"on,off", "", "off cannot be combined"},
		{"on,force", "", "force requires off"},
		{"ecdsa,ed25519", "", "one algorithm"},
		{"validity=30s", "", "invalid validity"},
		{"validity=400d", "", "invalid validity"},
		{"propagation=0s", "", "invalid propagation time"},
		{"rsa", "", `unknown option "rsa"; valid options, separated by commas: on, off`},
		{"on=1", "", "unknown option"},
		{"", "", "unknown option"},
	} {
		p, err := ParsePolicy(tt.text)
		if tt.fault != "" {
			if err == nil || !strings.Contains(err.Error(), tt.fault) {
				t.Errorf("%q: %v, want %q", tt.text, err, tt.fault)
			}
			continue
		}
		if err != nil || p.String() != tt.want {
			t.Errorf("%q: %v %v, want %s", tt.text, p, err, tt.want)
			continue
		}
		b, err := p.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if again, err := DecodePolicy(b); err != nil || again != p {
			t.Errorf("%s: read back as %+v, %v", b, again, err)
		}
	}
}

// A policy of a newer release is accepted unless it requires features that this one lacks.
func TestPolicyOfNewerRelease(t *testing.T) {
	if p, err := DecodePolicy([]byte(`{"needs":1,"algorithm":15,"new":true}`)); err != nil || p.Algorithm != 15 {
		t.Errorf("with an unknown field that can be ignored: %+v %v", p, err)
	}
	if _, err := DecodePolicy([]byte(`{"needs":2}`)); err == nil {
		t.Error("accepted a policy that requires a newer release")
	}
}

func TestParentText(t *testing.T) {
	for text, want := range map[string]string{
		"auto": "[]", "192.0.2.53": "[192.0.2.53:53]", "192.0.2.53@5353, 2001:db8::53": "[192.0.2.53:5353 [2001:db8::53]:53]",
		"": "", "ns.example": "", "192.0.2.1@0": "", "0.0.0.0": "", "224.0.0.1": "", "192.0.2.1,": "",
	} {
		servers, err := ParseParent(text)
		if got := fmt.Sprint(servers); (err != nil) != (want == "") || (err == nil && got != want) {
			t.Errorf("%q: %s %v, want %s", text, got, err, want)
		}
	}
}
