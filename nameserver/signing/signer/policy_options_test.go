package signer

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestPolicyOptionsSurviveOff(t *testing.T) {
	encoded := func(text string) []byte {
		if text == "" {
			return nil
		}
		p, err := ParsePolicy(text)
		if err != nil {
			t.Fatal(err)
		}
		b, err := p.Encode()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for _, tt := range []struct{ rule, has, had, next, want string }{
		{"off keeps the options", "on,ksk+zsk,propagation=6h", "", "off", "off,ksk+zsk,propagation=6h"},
		{"so does off with force", "on,ed25519", "", "off,force", "off,force,ed25519"},
		{"options of off replace the old ones", "on,nsec3,propagation=6h", "", "off,propagation=1s", "off,nsec3,propagation=1s"},
		{"off removes the other signers", "on,multi-signer=192.0.2.1,validity=14d", "", "off", "off,validity=14d"},
		{"on restores the options while signing is being disabled", "off,ksk+zsk,propagation=6h", "", "on", "on,ksk+zsk,propagation=6h"},
		{"on restores them when the zone is unsigned", "", "on,propagation=6h", "on", "on,propagation=6h"},
		{"on with options replaces all", "", "on,propagation=6h", "on,ed25519", "on,ed25519"},
		{"on removes the options of a signed zone", "on,propagation=6h", "", "on", "on"},
		{"on for a zone that was never signed", "", "", "on", "on"},
		{"off for a zone that was never signed", "", "", "off", "off"},
	} {
		got, err := DecodePolicy(MergePolicy(encoded(tt.next), func(n record.ZoneSetting) []byte {
			switch had := encoded(tt.had); {
			case n == record.ZoneDNSSEC:
				return encoded(tt.has)
			case had != nil:
				words, _ := DecodePolicy(had)
				return State{FormerPolicy: &words}.encode()
			}
			return nil
		}))
		if err != nil || got.String() != tt.want {
			t.Errorf("%s: %v %v, want %s", tt.rule, got, err, tt.want)
		}
	}
}
