package bind

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// All statements in the manual of the installed BIND are known. An unknown one might deny access.
func TestAllDocumentedOptionsAreKnown(t *testing.T) {
	cmd := exec.Command("man", "named.conf")
	cmd.Env = append(cmd.Environ(), "MANWIDTH=1000", "MANPAGER=cat", "LC_ALL=C")
	text, err := cmd.Output()
	if err != nil {
		t.Skipf("man named.conf: %v (Debian: man-db, bind9)", err)
	}
	overstrike := regexp.MustCompile(".\x08")
	word := regexp.MustCompile(`^( {10}| {15})([a-z][a-z0-9-]+) .*[;{]`)
	block := ""
	n := 0
	for line := range strings.Lines(overstrike.ReplaceAllString(string(text), "")) {
		m := word.FindStringSubmatch(line)
		switch {
		case m == nil:
			continue
		case len(m[1]) == 10:
			block = m[2]
			_, known := topLevelOptions[block]
			if _, ofZones := blockOptions[block]; !known && !ofZones && block != "dnssec-policy" {
				t.Errorf("unknown top-level statement %s", block)
			}
		case block == "options", block == "view", block == "zone":
			if _, known := blockOptions[m[2]]; !known {
				t.Errorf("%s in %s", m[2], block)
			}
		default:
			continue
		}
		n++
	}
	if n < 200 {
		t.Errorf("found only %d statements in the manual", n)
	}
}
