package phrase

import "testing"

func TestOnlyOmittedItemsAreCounted(t *testing.T) {
	items := []string{"a", "b", "c"}
	for _, tt := range []struct{ rule, got, want string }{
		{"an empty list", ListFirst(nil, 2, ", "), ""},
		{"a list at the limit", ListFirst(items, 3, ", "), "a, b, c"},
		{"a list above the limit", ListFirst(items, 2, ", "), "a, b and 1 more"},
		{"another separator", AndMore("; ", 12), "; and 12 more"},
		{"a negative count", AndMore(" ", -1), ""},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, tt.got, tt.want)
		}
	}
}
