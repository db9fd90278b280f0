package endpoint

import "testing"

func TestParseAbsoluteName(t *testing.T) {
	for _, tt := range []struct{ rule, text, want string }{
		{"absolute name", "www.example.org.", "www.example.org."},
		{"IDNA 2008: an internationalized name becomes its A-label", "büro.example.org.", "xn--bro-hoa.example.org."},
		{"escaped bytes are kept", `b\195\188ro.example.org.`, `b\195\188ro.example.org.`},
		{"missing final dot", "www.example.org", ""},
	} {
		name, err := ParseAbsoluteName("name", tt.text)
		if got := name.String(); (err == nil && got != tt.want) || (err != nil && tt.want != "") {
			t.Errorf("%s: got %q, %v; want %q", tt.rule, got, err, tt.want)
		}
	}
}
