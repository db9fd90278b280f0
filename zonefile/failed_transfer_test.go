package zonefile

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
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

func TestErrorCountsAnywhereUnlessAnAttemptReachesTheEnd(t *testing.T) {
	const (
		soa     = "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\n"
		ns      = "a.test. 60 IN NS ns.\n"
		address = "www.a.test. 60 IN A 192.0.2.1\n"

		digError     = ";; communications error to ::1#53: timed out\n"
		kdigError    = ";; ERROR: failed to query server 127.0.0.1@53(TCP)\n"
		malformed    = ";; Warning: Message parser reports malformed message packet.\n"
		unverified   = ";; Couldn't verify signature: tsig verify failure\n"
		kdigSummary  = ";; Received 200 B (1 messages, 2 records)\n"
		summary      = ";; XFR size: 4 records (messages 2, bytes 200)\n"
		querySummary = ";; MSG SIZE  rcvd: 56\n"

		cut      = kdigError + soa + ns
		complete = soa + ns + address + soa
	)
	for name, tt := range map[string]struct {
		file      string
		isPart    bool
		isRefused bool
	}{
		"before the records":                      {file: cut, isRefused: true},
		"among the records":                       {file: soa + ns + kdigError + address, isRefused: true},
		"a retry that is cut":                     {file: cut + cut, isRefused: true},
		"a retry that has only an SOA":            {file: cut + kdigError + soa, isRefused: true},
		"an interrupted retry":                    {file: soa + ns + digError + soa + ns, isRefused: true},
		"a cut transfer as a part":                {file: cut, isPart: true, isRefused: true},
		"skipped records":                         {file: soa + malformed + ns + soa + summary, isRefused: true},
		"skipped records of the start":            {file: malformed + soa + ns + soa + summary, isRefused: true},
		"a wrong signature":                       {file: soa + ns + unverified + address + soa + summary, isRefused: true},
		"a wrong signature at the start":          {file: unverified + complete + summary, isRefused: true},
		"a later query":                           {file: soa + ns + digError + address + querySummary, isRefused: true},
		"a later query for the SOA":               {file: soa + ns + digError + soa + ns + querySummary, isRefused: true},
		"a later IXFR without changes":            {file: soa + ns + digError + soa + summary, isRefused: true},
		"an SOA after delayed records":            {file: soa + kdigError + ns + soa, isRefused: true},
		"an SOA after the summary of kdig":        {file: cut + kdigSummary + soa + kdigSummary, isRefused: true},
		"a query after a successful retry":        {file: cut + kdigSummary + complete + kdigSummary + soa + querySummary},
		"several queries":                         {file: soa + querySummary + digError + address + querySummary, isPart: true},
		"a successful retry":                      {file: cut + complete},
		"a successful retry as a part":            {file: cut + complete, isPart: true},
		"a retry after skipped records":           {file: soa + malformed + digError + complete},
		"a second server answers":                 {file: kdigError + complete},
		"dig has tried the next address":          {file: digError + digError + soa + ns},
		"the next address has failed, too":        {file: digError + soa + ns + digError, isRefused: true},
		"dig was interrupted at the next address": {file: digError + "; <<>> DiG 9.20 <<>> a.test AXFR\n" + soa + ns, isRefused: true},
		"no address has answered":                 {file: digError + digError, isRefused: true},
		"a summary instead of a final SOA":        {file: digError + soa + ns + summary},
		"a record added after the summary":        {file: digError + complete + summary + address},
		"the answer to a query":                   {file: kdigError + address, isPart: true},
		"a truncated answer":                      {file: malformed + address, isPart: true},
		"the answer to a query for an SOA":        {file: digError + soa + querySummary, isPart: true},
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

func TestDumpLoadsWhateverItsCommentsSay(t *testing.T) {
	var sets []record.RRset
	_, err := Read(strings.NewReader("a.test. 60 IN SOA ns. admin. 7 1 1 1 1\na.test. 60 IN NS ns.\n"), Options{}, func(rr RR) error {
		sets = append(sets, record.RRset{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{slices.Clone(rr.Data)}})
		return nil
	})
	require.NoError(t, err)
	comments := func(*record.RRset) []string { return []string{"Transfer failed.", "; no servers could be reached"} }
	var dump strings.Builder
	require.NoError(t, Dump{Comments: comments}.Format(&dump, sets[0].Name, slices.Values(sets)))

	_, err = Read(strings.NewReader(dump.String()), Options{}, func(RR) error { return nil })

	assert.NoError(t, err)
}

func TestErrorOfASplitRecordNamesTheTransfer(t *testing.T) {
	const (
		start    = "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\na.test. 60 IN NS ns.\n"
		messages = ";; WARNING: can't receive reply from ::1@53(TCP)\n;; ERROR: failed to query server ::1@53(TCP)\n"
	)
	for name, split := range map[string]string{
		"the first half is invalid":  `a.test. 60 IN TXT "one` + messages + ` two"`,
		"the second half is invalid": "a.test. 60 IN A 192.0.2.1" + messages + "0",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Read(strings.NewReader(start+split), Options{}, func(RR) error { return nil })

			assert.ErrorContains(t, err, "transfer the zone again")
		})
	}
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
		";; ERROR: short (< header size) message":                        true,
		";; ERROR: ID mismatch: expected ID 1, got 2":                    true,
		";; ;; Question section mismatch: got b.test/AXFR/IN":            true,
		";; Warning: Opcode mismatch: expected QUERY, got NOTIFY":        true,
		";; Couldn't verify signature: tsig verify failure":              true,
		"; Transfer failed.  Didn't start with SOA answer.":              true,
		";; Couldn't verify signature of the old primary":                false,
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

func TestAnnouncedTransferNeedsAnEnd(t *testing.T) {
	const (
		dig     = "; <<>> DiG 9.20 <<>> "
		axfr    = dig + "a.test AXFR\n"
		soa     = "a.test. 60 IN SOA ns. admin. 7 1 1 1 1\n"
		start   = soa + "a.test. 60 IN NS ns.\n"
		address = "www.a.test. 60 IN A 192.0.2.1\n"
		summary = ";; XFR size: 3 records (messages 1, bytes 99)\n"

		complete, uncertain, refused = "complete", "uncertain", "refused"
	)
	for name, tt := range map[string]struct{ file, want string }{
		"a whole transfer":                  {axfr + start + soa + summary, complete},
		"only a summary":                    {dig + "a.test AXFR +onesoa\n" + start + summary, complete},
		"only a final SOA":                  {start + soa, complete},
		"a record added after the end":      {axfr + start + soa + address, complete},
		"sorted lines":                      {axfr + summary + start, complete},
		"a second run that succeeds":        {axfr + start + axfr + start + soa, complete},
		"a zone file":                       {"$TTL 60\n" + start, complete},
		"no comments":                       {start, uncertain},
		"options that hide the end":         {dig + "a.test AXFR +onesoa +nostats\n" + start, uncertain},
		"an ordinary query":                 {dig + "a.test ANY\n" + start + ";; MSG SIZE  rcvd: 56\n", uncertain},
		"an ordinary query without summary": {dig + "@axfr.test a.test ANY +noall +answer\n" + start, uncertain},
		"an interrupted dig":                {axfr + start, refused},
		"the type in an option":             {dig + "-t axfr a.test\r\n" + start, refused},
		"IXFR":                              {dig + "a.test IXFR=0\n" + start, refused},
		"a missing summary":                 {dig + "a.test AXFR +onesoa\n" + start, refused},
		"two interrupted runs":              {axfr + start + axfr + start, refused},
		"a later query":                     {axfr + start + dig + "a.test SOA\n" + soa, refused},
		"an interrupted kdig":               {";; AXFR for a.test.\n" + start + ";; Received 99 B (1 messages, 2 records)\n", refused},
	} {
		t.Run(name, func(t *testing.T) {
			sum, err := Read(strings.NewReader(tt.file), Options{Lenient: true}, nil)

			if tt.want == refused {
				assert.ErrorContains(t, err, "the transfer is incomplete: no final SOA record")
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want == uncertain, sum.MayBeCut)
		})
	}
}
