package node

import (
	"bytes"
	"io"
	"testing"
)

// With -s, confirmations are omitted, regardless of how answers are split into writes.
func TestQuietWriter(t *testing.T) {
	const answers = "OK index=1 zone=a. serial=2\nREFUSED: no zone\nUNCHANGED index=2\nERROR: no verb\n" +
		"NOT-FOUND index=3\nUNAVAILABLE: not done\nQUEUED ops=1\nOK begun\nOK dropped=1\nOK node=0 role=leader\nOK bye\n"
	var out bytes.Buffer
	q := &quietWriter{w: &out}
	for i := 0; i < len(answers); i += 7 {
		if _, err := io.WriteString(q, answers[i:min(i+7, len(answers))]); err != nil {
			t.Fatal(err)
		}
	}
	const want = "REFUSED: no zone\nERROR: no verb\nNOT-FOUND index=3\nUNAVAILABLE: not done\nOK node=0 role=leader\n"
	if got := out.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
