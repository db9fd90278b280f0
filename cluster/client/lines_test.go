package client

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSubmitLinesRefusesALineBreak(t *testing.T) {
	node := New(filepath.Join(t.TempDir(), "admin.sock"))
	defer node.Close()

	_, err := node.SubmitLines(t.Context(), []string{"ADD: a.test TXT one\rREMOVE: b.test"})

	assert.ErrorContains(t, err, "line break")
}
