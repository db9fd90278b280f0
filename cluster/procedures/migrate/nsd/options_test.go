package nsd

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// All attributes in the manual of the installed NSD are known. An unknown one might deny access.
func TestAllDocumentedOptionsAreKnown(t *testing.T) {
	cmd := exec.Command("man", "nsd.conf")
	cmd.Env = append(cmd.Environ(), "MANWIDTH=1000", "MANPAGER=cat", "LC_ALL=C")
	text, err := cmd.Output()
	if err != nil {
		t.Skipf("man nsd.conf: %v (Debian: man-db, nsd)", err)
	}
	attribute := regexp.MustCompile(`^ {7}([a-z][a-z0-9A-Z-]+): <`)
	title := regexp.MustCompile(`^ {3}([A-Z][A-Za-z]+) `)
	section := ""
	n := 0
	for line := range strings.Lines(regexp.MustCompile(".\x08").ReplaceAllString(string(text), "")) {
		if m := title.FindStringSubmatch(line); m != nil {
			section = m[1]
		}
		m := attribute.FindStringSubmatch(line)
		words := map[string]any{}
		switch {
		case m == nil:
			continue
		case section == "Server":
			for w := range serverOptions {
				words[w] = nil
			}
		case section == "Zone":
			for w := range zoneOptions {
				words[w] = nil
			}
		default:
			continue
		}
		n++
		if _, known := words[strings.Replace(m[1], "server-N-", "", 1)]; !known {
			t.Errorf("unknown attribute %s in %s", m[1], section)
		}
	}
	if n < 60 {
		t.Errorf("found only %d attributes in the manual", n)
	}
}
