//go:build unix

package access

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSecretIsOpenOnlyToOwnGroups(t *testing.T) {
	const foreignGroup = 54321
	for _, tt := range []struct {
		name     string
		mode     os.FileMode
		group    int
		isUsable bool
	}{
		{"a Secret volume", 0o440, os.Getegid(), true},
		{"a data volume with an fsGroup", 0o660, os.Getegid(), true},
		{"everyone can read", 0o444, os.Getegid(), false},
		{"everyone can write", 0o602, os.Getegid(), false},
		{"another group can read", 0o640, foreignGroup, false},
		{"another group without access", 0o600, foreignGroup, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "secret.key")
			if err := Init(path); err != nil {
				t.Fatal(err)
			}
			if err := os.Chown(path, -1, tt.group); err != nil {
				t.Skipf("only root can choose any group: %v", err)
			}
			if err := os.Chmod(path, tt.mode); err != nil {
				t.Fatal(err)
			}
			isLoaded := NewSecret(path).Fingerprint() != NoSecret
			if err := CheckSecretForNode(path); isLoaded != tt.isUsable || (err == nil) != tt.isUsable {
				t.Errorf("loaded: %t, check: %v; want usable = %t", isLoaded, err, tt.isUsable)
			}
		})
	}
}
