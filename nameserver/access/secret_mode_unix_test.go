//go:build unix

package access

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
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

func TestSecretFileThatBecomesPublicIsNoticed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := Init(path); err != nil {
		t.Fatal(err)
	}

	s := NewSecret(path)
	for _, step := range []struct {
		mode        os.FileMode
		usableFiles int
	}{{0o600, 1}, {0o644, 0}, {0o600, 1}} {
		if err := os.Chmod(path, step.mode); err != nil {
			t.Fatal(err)
		}
		if set, err := s.reload(); err != nil || len(set.inFiles) != step.usableFiles {
			t.Errorf("mode %v: got %d usable files and the error %v, want %d", step.mode, len(set.inFiles), err, step.usableFiles)
		}
	}
}

// A second read of the pipe would wait forever.
func TestSecretFromAPipeIsReadOnce(t *testing.T) {
	text, err := os.ReadFile(newFixture(t).Secret.path)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}

	written := make(chan error, 1)
	go func() { written <- os.WriteFile(path, text, 0o600) }()
	s := NewSecret(path)
	if _, err := s.read(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(<-written, os.Remove(path)); err != nil {
		t.Fatal(err)
	}

	if set, err := s.readAsAtStart(); err != nil || len(set.inFiles) != 1 {
		t.Errorf("after the removal of the pipe: got %d secrets and the error %v, want one", len(set.inFiles), err)
	}
}
