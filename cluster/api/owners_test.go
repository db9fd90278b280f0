package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestReassignmentContinuesAtItsPosition(t *testing.T) {
	s := storetest.New(t)
	const hosts = 2000
	for _, apex := range []string{"a.test.", "b.test."} {
		var text strings.Builder
		fmt.Fprintf(&text, "%s 60 SOA ns.test. h.test. 1 1 1 1 1\n%[1]s 60 NS ns.test.\n", apex)
		for i := range hosts {
			fmt.Fprintf(&text, "h%d.%s 60 A 192.0.2.1\n", i, apex)
		}
		s.LoadText(text.String())
	}

	view := s.View()
	defer view.Close()
	r := reassignment{to: "git"}
	total := 0

	for range 10 { // the changes are not applied, so only the position ends this
		_, out := r.change(view, view.Zones())
		total += out.Records
		if !out.More {
			break
		}
		r.startZone = record.MustName(out.Next.Zone)
		r.startName = record.MustName(out.Next.Name)
	}
	assert.Equal(t, 2*hosts, total)
}
