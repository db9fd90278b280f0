package bind

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestKeyFilesStateTheUseOfAKey(t *testing.T) {
	const past, future = ": 20200101000000\n", ": 20400101000000\n"
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	unused := keyState{}
	published := keyState{isPublished: true}
	active := keyState{isPublished: true, isActive: true}

	for _, tt := range []struct {
		rule, private, state string
		want                 keyState
	}{
		{"a key from before BIND 9.7 is in use", "", "", active},
		{"a key without a schedule is not", "Created" + past, "", unused},
		{"the next key", "Publish" + past + "Activate" + future, "", published},
		{"activation implies publication", "Activate" + past, "", active},
		{"a retired key", "Activate" + past + "Inactive" + past + "Delete" + future, "", published},
		{"a deleted key", "Activate" + past + "Inactive" + past + "Delete" + past, "", unused},
		{"the state overrides a delayed schedule", "Delete" + past, "DNSKEYState: omnipresent\nZRRSIGState: omnipresent\n", active},
		{"a successor of dnssec-policy", "Activate" + past, "DNSKEYState: rumoured\nZRRSIGState: hidden\n", published},
		{"a key that dnssec-policy has withdrawn", "Activate" + past, "DNSKEYState: unretentive\nZRRSIGState: hidden\n", unused},
	} {
		stem := filepath.Join(t.TempDir(), "Ka.test.+013+00001")
		for suffix, content := range map[string]string{privateSuffix: tt.private, stateSuffix: tt.state} {
			if err := os.WriteFile(stem+suffix, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		if got := readKeyState(stem+privateSuffix, now); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.rule, got, tt.want)
		}
	}
}
