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

func TestErrorOfKdigCountsAnywhereUnlessAFinalSOAFollows(t *testing.T) {
	const (
		soa     = "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\n"
		ns      = "a.test. 60 IN NS ns.\n"
		address = "www.a.test. 60 IN A 192.0.2.1\n"
		failure = ";; ERROR: failed to query server 127.0.0.1@53(TCP)\n"

		cut      = failure + soa + ns
		complete = soa + ns + address + soa
	)
	for name, tt := range map[string]struct {
		file      string
		isPart    bool
		isRefused bool
	}{
		"before the records":           {file: cut, isRefused: true},
		"among the records":            {file: soa + ns + failure + address, isRefused: true},
		"a retry that is cut":          {file: cut + cut, isRefused: true},
		"a retry that has only an SOA": {file: cut + failure + soa, isRefused: true},
		"a successful retry":           {file: cut + complete},
		"a second server answers":      {file: failure + complete},
		"the answer to a query":        {file: failure + address, isPart: true},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Read(strings.NewReader(tt.file), Options{Lenient: true, Part: tt.isPart}, func(RR) error { return nil })

			if tt.isRefused {
				assert.ErrorContains(t, err, "the transfer is incomplete")
			} else {
				assert.NoError(t, err)
			}
		})
	}
}

func TestDigNeedsNoFinalSOAAfterARetry(t *testing.T) {
	const outputWithOneSOA = ";; communications error to ::1#53: timed out\n" +
		"a.test. 60 IN SOA ns. admin. 7 1 1 1 1\n" +
		"a.test. 60 IN NS ns.\n"

	_, err := Read(strings.NewReader(outputWithOneSOA), Options{Lenient: true}, func(RR) error { return nil })

	assert.NoError(t, err)
}

func TestOnlyMessagesOfDigAndKdigMeanAFailedTransfer(t *testing.T) {
	for comment, isFailure := range map[string]bool{
		";; communications error to ::1#53: timed out":                   true,
		";; communications error: end of file":                           true,
		";; connection timed out; no servers could be reached":           true,
		";; Connection to ::1#53(::1) for a.test failed: timed out.":     true,
		";; no servers could be reached":                                 true,
		";; Got bad packet: unexpected end of input":                     true,
		";; ERROR: failed to query server ns.a.test@53(TCP)":             true,
		";; ERROR: malformed reply packet from ::1@53(TCP)":              true,
		";; ERROR: reply verification for ::1@53(TCP) (missing TSIG)":    true,
		";; ERROR: server replied with error 'SERVFAIL'":                 true,
		";; communications error fixed in May":                           false,
		";; connection timed out earlier":                                false,
		";; Connection to the old primary failed in May":                 false,
		";; no servers could be reached in May, so this zone was copied": false,
		";; Got bad packets from the old primary":                        false,
		";; ERROR: failed to query server room team":                     false,
		";; ERROR: server replied with the wrong serial":                 false,
	} {
		t.Run(comment, func(t *testing.T) {
			file := "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\na.test. 60 IN NS ns.\n" + comment + "\n"

			_, err := Read(strings.NewReader(file), Options{Lenient: true}, func(RR) error { return nil })

			if isFailure {
				assert.ErrorContains(t, err, "the transfer is incomplete")
			} else {
				assert.NoError(t, err)
			}
		})
	}
}
