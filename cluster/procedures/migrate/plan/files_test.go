package plan

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAbsoluteLinksStayInTheCopy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	host := t.TempDir()
	err := errors.Join(os.MkdirAll(root+host, 0o700), os.WriteFile(root+host+"/zone", []byte("copy"), 0o600),
		os.WriteFile(host+"/zone", []byte("host"), 0o600), os.WriteFile(host+"/other", []byte("host"), 0o600))
	links := map[string]string{"dir": host, "file": host + "/zone", "chain": "/dir/zone", "outside": host + "/other", "loop": "/loop"}
	for name, target := range links {
		err = errors.Join(err, os.Symlink(target, filepath.Join(root, name)))
	}
	if err != nil {
		t.Fatal(err)
	}
	f := Files{Root: root}
	for name, want := range map[string]string{"/dir/zone": "copy", "file": "copy", "/chain": "copy", "/outside": "host", "/loop": ""} {
		if got, err := f.Read(f.Path(root, name)); string(got) != want {
			t.Errorf("%s has %q (%v), want %q", name, got, err, want)
		}
	}
}
