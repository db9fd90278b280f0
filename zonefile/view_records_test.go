package zonefile

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// A form refuses a misplaced @. An input line accepts it as part of the name, with a warning.
func TestOnlyAnUnescapedAtSignSelectsAView(t *testing.T) {
	zone := record.MustName("z.test.")
	for _, tt := range []struct {
		rule, text  string
		label, view string
		isMisplaced bool
	}{
		{"a view", `a@b`, "a", "b", false},
		{"an escaped @", `a\@b`, "a@b", "", false},
		{"an escaped @ at the start", `\@b`, "@b", "", false},
		{"an escaped @ and a view", `a\@b@c`, "a@b", "c", false},
		{"an @ within the name", `a@b.z.test.`, "", "", true},
		{"an @ at the start of the name", `@.z.test.`, "", "", true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			p := TypedParser{Zone: zone}
			rr := p.ParseFields(Fields{Name: tt.text, Type: "A", Data: "192.0.2.1"})
			if (len(p.Errors) > 0) != tt.isMisplaced {
				t.Errorf("the form has the errors %v; want one: %t", p.Errors, tt.isMisplaced)
			}
			if !tt.isMisplaced && (rr.Owner != zone.Below(tt.label) || rr.View != tt.view) {
				t.Errorf("got %v in view %q, want the label %q in view %q", rr.Owner, rr.View, tt.label, tt.view)
			}

			warnings := ""
			_, err := ParseRR(tt.text+" A 192.0.2.1", LineOptions{Warn: func(text string) { warnings += text }})
			if err != nil || strings.Contains(warnings, "the @ is part of the name") != tt.isMisplaced {
				t.Errorf("the line has the error %v and the warnings %q", err, warnings)
			}
		})
	}
}
