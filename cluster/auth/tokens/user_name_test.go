package tokens

import "testing"

func TestUserNameCanBeEmailAddress(t *testing.T) {
	for name, isValid := range map[string]bool{
		"alice": true, "alice+dns@example.org": true,
		"": false, "alice @example.org": false, SSOPrefix + "alice@example.org": false, "token:alice": false,
		".": false, "..": false, "a..b": true,
	} {
		if err := checkUserName(name); (err == nil) != isValid {
			t.Errorf("%q: got %v, want valid: %v", name, err, isValid)
		}
	}
}
