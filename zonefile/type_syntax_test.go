package zonefile

import "testing"

// Each type has parts and an example that parses.
func TestAllWritten(t *testing.T) {
	all := AllWritten()
	for _, w := range all {
		kind, ok := ParseType(w.Type)
		if !ok || len(w.Parts) == 0 {
			t.Errorf("%s: known type: %v; parts: %v", w.Type, ok, w.Parts)
		}
		if _, err := ParseRData(kind, w.Example); err != nil {
			t.Errorf("the example of %s, %s, does not parse: %v", w.Type, w.Example, err)
		}
	}
	if len(all) < 60 {
		t.Errorf("only %d types", len(all))
	}
}
