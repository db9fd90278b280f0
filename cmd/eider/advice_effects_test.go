package main

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestAdviceToListPendingChangesConfirmsNone(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	n.must("eider zone create a.test", "eider record add --confirm 1h www.a.test A 192.0.2.1")
	n.must(n.suggestion(record.NewReason(record.ReasonUnconfirmedLimit, record.MaxUnconfirmed).Error(), "eider confirm"))
	assert.Contains(t, n.must("eider confirm --list"), "a.test", "the change is no longer pending")
}

func TestAdviceToAddAFileKeepsItsOrigin(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	out, _ := n.paste("eider record add www.a.test A 192.0.2.1")
	n.must(n.suggestion(out, "eider zone create"))

	for i, command := range []string{"eider zone replace a.test ", "eider zone load a.test="} {
		before := n.records()
		out, _ = n.paste(command + n.file(fmt.Sprintf("www%d 60 CNAME web.eu\n", i)))
		n.must(n.suggestion(out, "eider record add"))

		want := fmt.Sprintf("+www%d.a.test. CNAME web.eu.a.test.", i)
		assert.Equal(t, want, difference(before, n.records()), "the advice of %s", command)
	}
}
