package main

import (
	"os"
	"strings"
	"testing"
)

func TestErrorsDependOnTheSystem(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod":  "module example.test\n\ngo 1.27\n",
		"main.go": "package main\n\nimport \"syscall\"\n\nfunc main() { _ = syscall.Kill(1, 0) }\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if err := checkSystem(".", "freebsd/amd64"); err != nil {
		t.Errorf("FreeBSD has syscall.Kill, but the check failed: %v", err)
	}
	if err := checkSystem(".", "windows/amd64"); err == nil || !strings.Contains(err.Error(), "syscall.Kill") {
		t.Errorf("want an error about syscall.Kill on Windows, got %v", err)
	}
}
