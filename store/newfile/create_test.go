package newfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestCreate(t *testing.T) {
	for _, tt := range []struct {
		rule string
		make func(path string, data []byte, mode fs.FileMode) error
	}{
		{"with links", Create},
		{"without", write},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "secret")
			if err := tt.make(path, []byte("first"), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := tt.make(path, []byte("second"), 0o600); !errors.Is(err, fs.ErrExist) {
				t.Errorf("existing file: %v", err)
			}
			b, err := os.ReadFile(path)
			info, _ := os.Stat(path)
			if err != nil || string(b) != "first" || info.Mode().Perm() != 0o600 {
				t.Errorf("it holds %q, mode %v, %v", b, info.Mode(), err)
			}
			if left, _ := os.ReadDir(dir); len(left) != 1 {
				t.Errorf("left in the directory: %v", left)
			}
		})
	}
}
