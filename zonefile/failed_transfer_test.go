package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFileThatEndsWithAFailedTransferIsRefused(t *testing.T) {
	const (
		soa     = "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\n"
		start   = soa + "a.test. 60 IN NS ns.\n"
		failure = ";; communications error to 127.0.0.1#53: end of file\n"
	)
	for name, tt := range map[string]struct {
		end       string
		isRefused bool
	}{
		"dig":                  {end: "; Transfer failed.\r\n;; XFR size: 2 records\n", isRefused: true},
		"kdig":                 {end: ";; ERROR: failed to query server 127.0.0.1@53(TCP)", isRefused: true},
		"a lost connection":    {end: failure, isRefused: true},
		"a retry that is cut":  {end: failure + soa, isRefused: true},
		"a successful retry":   {end: failure + start + soa},
		"handwritten comments": {end: "; Transfer failed last week\n;; ERROR: check the ACL\n"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Read(strings.NewReader(start+tt.end), Options{Lenient: true}, func(RR) error { return nil })

			if tt.isRefused {
				assert.ErrorContains(t, err, "the transfer is incomplete")
			} else {
				assert.NoError(t, err)
			}
		})
	}
}
