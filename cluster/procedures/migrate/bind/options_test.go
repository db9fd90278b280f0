package bind

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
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
	statement := regexp.MustCompile(`^( {10}| {15})([a-z][a-z0-9-]+) .*[;{]`)
	block := ""
	checked := 0

	for line := range strings.Lines(overstrike.ReplaceAllString(string(text), "")) {
		match := statement.FindStringSubmatch(line)
		switch {
		case match == nil:
			continue
		case len(match[1]) == 10:
			block = match[2]
			_, isTopLevel := topLevelOptions[block]
			_, isOfBlocks := blockOptions[block]
			isKnown := isTopLevel || isOfBlocks || block == "dnssec-policy"
			assert.True(t, isKnown, "the statement %s is unknown", block)

		case block == "options", block == "view", block == "zone":
			_, known := blockOptions[match[2]]
			assert.True(t, known, "%s in %s is unknown", match[2], block)
		default:
			continue
		}

		checked++
	}

	assert.GreaterOrEqual(t, checked, 200)
}
