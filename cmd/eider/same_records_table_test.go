package main

import (
	"fmt"
	"slices"
	"strings"
)

// A content is a list of records, and the result of sending them. A record has the format
// "NAME TTL TYPE DATA". ZONE stands for the name of the zone, with its final dot.
type content struct {
	name    string
	records []string
	owner   string // as which they are sent
	lease   string // with which they are sent

	existing        string // a record that the zone has before; a new zone gets it with the others
	existingOptions string // its owner or lease, as options of BEGIN
	isReplaced      bool   // a file of the whole zone lacks the existing record

	expectation
}

// An expectation is the result of sending a content. By default, the zone gains exactly its records,
// without a warning, and loses them when they are removed.
type expectation struct {
	refusal string   // regular expression for the error
	warning string   // part of a warning that appears, at most once for each zone
	state   []string // records that are listed afterwards, if not those that were sent
}

// baseRecords are in each zone, after its SOA record.
var baseRecords = []string{"ZONE 3600 NS ns1.ZONE", "ZONE 3600 NS ns2.ZONE", "ns1.ZONE 3600 A 192.0.2.1", "ns2.ZONE 3600 A 192.0.2.2"}

const sampleDigest = "0123456789012345678901234567890123456789012345678901234567890123"

// contents use different names, so that they can share a zone.
var contents = []content{
	{name: "common types", records: []string{
		"www.ZONE 60 A 192.0.2.10",
		"www.ZONE 60 A 192.0.2.11",
		"www.ZONE 300 AAAA 2001:db8::10",
		"ZONE 60 MX 5 ns1.ZONE",
		"*.wild.ZONE 60 CNAME ns1.ZONE",
		"_sip._tcp.ZONE 60 SRV 0 5 5060 ns1.ZONE",
		`ZONE 60 CAA 0 issue "ca.example; account=1"`,
		`Mixed.ZONE 0 TXT "a; b" "\"c\""`,
		`unknown.ZONE 60 TYPE65280 \# 2 0102`,
	}},
	{
		name:        "text in parentheses",
		records:     []string{`pasted.ZONE 60 TXT ( "k=rsa; " "p=abcd" )`},
		expectation: expectation{state: []string{`pasted.ZONE 60 TXT "k=rsa; " "p=abcd"`}},
	},
	{name: "delegation", records: []string{
		"ns.child.ZONE 60 A 192.0.2.20",
		"child.ZONE 60 NS ns.child.ZONE",
		"child.ZONE 60 DS 1 13 2 " + sampleDigest,
	}},
	{name: "view", records: []string{"split.ZONE 60 A 192.0.2.30", "split.ZONE@office 60 A 192.0.2.31"}},
	{
		name:        "pool",
		records:     []string{"pool.ZONE 60 POOL 192.0.2.40"},
		expectation: expectation{state: []string{"pool.ZONE 60 POOL 192.0.2.40", "pool.ZONE 60 A 192.0.2.40 generated"}},
	},
	{
		name:        "ALIAS",
		records:     []string{"alias.ZONE 60 ALIAS ns1.ZONE"},
		expectation: expectation{state: []string{"alias.ZONE 60 ALIAS ns1.ZONE", "alias.ZONE 60 A 192.0.2.1 generated"}},
	},
	{
		name:       "unresolved ALIAS replaces address",
		existing:   "moved.ZONE 60 A 192.0.2.41",
		isReplaced: true,
		records:    []string{"moved.ZONE 60 ALIAS unresolved.example.net."},
		expectation: expectation{
			warning: "are replaced by those of",
			state:   []string{"moved.ZONE 60 ALIAS unresolved.example.net.", "moved.ZONE 60 A 192.0.2.41 generated"},
		},
	},

	// Owners and leases.
	{
		name:        "owner",
		records:     []string{"owned.ZONE 60 A 192.0.2.50"},
		owner:       "git",
		expectation: expectation{state: []string{"owned.ZONE 60 A 192.0.2.50 owner=git"}},
	},
	{
		name:        "lease",
		records:     []string{"leased.ZONE 60 A 192.0.2.51"},
		lease:       "24h",
		expectation: expectation{state: []string{"leased.ZONE 60 A 192.0.2.51 leased"}},
	},
	{
		name:            "leased record again",
		existing:        "again.ZONE 60 A 192.0.2.52",
		existingOptions: "expires=24h",
		records:         []string{"again.ZONE 60 A 192.0.2.52"},
	},
	{
		name:            "RRset of another owner",
		existing:        "shared.ZONE 60 A 192.0.2.53",
		existingOptions: "owner=dhcp expires=24h",
		records:         []string{"shared.ZONE 60 A 192.0.2.54"},
		expectation:     expectation{state: []string{"shared.ZONE 60 A 192.0.2.53 owner=dhcp leased", "shared.ZONE 60 A 192.0.2.54"}},
	},

	// Warnings.
	{
		name:        "two SPF records",
		records:     []string{`spf.ZONE 60 TXT "v=spf1 -all"`, `spf.ZONE 60 TXT "v=spf1 a -all"`},
		expectation: expectation{warning: "has several SPF records"},
	},
	{
		name:        "MX to CNAME",
		records:     []string{"relay.ZONE 60 CNAME ns1.ZONE", "mail.ZONE 60 MX 5 relay.ZONE"},
		expectation: expectation{warning: "which is a CNAME"},
	},
	{
		name:    "pool with long TTL",
		records: []string{"slow.ZONE 600 POOL 192.0.2.60"},
		expectation: expectation{
			warning: "even if servers fail",
			state:   []string{"slow.ZONE 600 POOL 192.0.2.60", "slow.ZONE 600 A 192.0.2.60 generated"},
		},
	},

	// Refusals.
	{
		name:        "CNAME next to address",
		existing:    "both.ZONE 60 A 192.0.2.70",
		records:     []string{"both.ZONE 60 CNAME ns1.ZONE"},
		expectation: expectation{refusal: "CNAME"},
	},
	{
		name:        "address next to pool",
		existing:    "app.ZONE 60 POOL 192.0.2.71",
		records:     []string{"app.ZONE 60 AAAA 2001:db8::71"},
		expectation: expectation{refusal: "POOL"},
	},
	{
		name:        "pool of name server",
		records:     []string{"ns3.ZONE 60 POOL 192.0.2.72", "ZONE 3600 NS ns3.ZONE"},
		expectation: expectation{refusal: "name server"},
	},
}

// intendedDifferences replace the expectation of a content for some ways or forms. Each quotes its reason
// from docs/reference/rules.md.
var intendedDifferences = []struct {
	content   string
	appliesTo func(way, form) bool
	quote     string
	expectation
}{
	{
		"text in parentheses", func(w way, _ form) bool { return w.name == "API" || w.name == "PowerDNS" },
		"Record data in JSON comes from programs, and has a strict format",
		expectation{refusal: "without parentheses"},
	},
	{
		"leased record again", func(w way, _ form) bool { return w.name == "merge" || (w.has(wholeZone) && w.name != "sync") },
		"Existing records keep their owners and leases",
		expectation{state: []string{"again.ZONE 60 A 192.0.2.52 leased"}},
	},
	{
		"lease", func(_ way, f form) bool { return f.needs == overChange },
		"With `expires`, it must fit into one change",
		expectation{refusal: "too large for one change"},
	},
	{
		"CNAME next to address", func(w way, _ form) bool { return w.name == "UPDATE" },
		"DNS UPDATE ignores such a record, as RFC 2136 requires",
		expectation{state: []string{"both.ZONE 60 A 192.0.2.70"}},
	},
	{
		"CNAME next to address", func(w way, _ form) bool { return w.has(secondaryZone) },
		"A secondary zone accepts it, since it is a copy of its primary",
		expectation{state: []string{"both.ZONE 60 A 192.0.2.70", "both.ZONE 60 CNAME ns1.ZONE"}},
	},
}

// limitOfFindings is the sentence of the manual that mayOmitWarnings implements.
const limitOfFindings = "A load is examined completely up to 10,000 RRsets, and not at all if it creates 16 or more small zones."

func mayOmitWarnings(w way, f form) bool {
	return f.names > 10_000 || (w.has(newZone) && 1+f.moreZones >= 16)
}

// A form is a variation of the input that must not affect the result.
type form struct {
	name       string
	isShuffled bool
	isSigned   bool
	moreZones  int // number of further zones that get the content in the same request

	names        int // number of TXT records that pad the content, each with its own name
	stringsEach  int // number of strings of 250 bytes in each of them
	commentBytes int // size of the comments that pad a file

	needs    trait    // of the way
	only     []string // names of the ways, if it is too slow for all
	grouping grouping
}

// A grouping says which contents share a request, to save time.
type grouping int

const (
	combined     grouping = iota // those that can; the others follow one by one
	onlyCombined                 // the same, but the others are omitted
	separate                     // none
)

var plainForms = []form{{name: "plain", grouping: separate}}

// extendedForms exceed the real limits, since most of them are part of the log format and cannot be
// lowered.
var extendedForms = []form{
	{name: "shuffled", isShuffled: true, needs: allOrNothing},
	{name: "signed", isSigned: true},
	{name: "2 zones", moreZones: 1, needs: manyZones},
	{name: "17 zones", moreZones: 16, needs: manyZones, grouping: onlyCombined},

	// record.MaxEntry and record.MaxChange
	{name: "over one entry", names: 18, stringsEach: 16, needs: overEntry},
	{name: "over one change", names: 70, stringsEach: 16, needs: overChange},
	{name: "signed over one change", names: 70, stringsEach: 16, needs: overChange, isSigned: true, isShuffled: true},

	// record.MaxIndependentOps and signer.MaxSignatures
	{name: "over one batch", names: 1100, needs: overEntry, grouping: onlyCombined},
	{name: "over the signatures", names: 4200, needs: overSignatures, isSigned: true, grouping: onlyCombined},

	// The limits of the journal, of findings and of the check of files, and record.MaxOps
	{name: "over 8 MiB", commentBytes: 8 << 20, needs: overChange, grouping: onlyCombined},
	{name: "over 10000 RRsets", names: 10_001, needs: overChange, grouping: onlyCombined},
	{name: "over 100000 records", names: 100_001, only: []string{"sync", "merge"}, grouping: onlyCombined},
}

func (f form) suits(w way) bool {
	canSign := !w.has(newZone) || w.has(secondaryZone) // a file has no settings
	isSelected := f.only == nil || slices.Contains(f.only, w.name)
	return w.has(f.needs) && isSelected && (canSign || !f.isSigned)
}

// paddingPrefix starts the names of padding, which are sorted between those of the contents.
const paddingPrefix = "pad-"

func (f form) padding() []string {
	data := `"x"` + strings.Repeat(` "`+strings.Repeat("x", 250)+`"`, f.stringsEach)
	records := make([]string, f.names)
	for i := range records {
		records[i] = fmt.Sprintf("%s%d.ZONE 60 TXT %s", paddingPrefix, i, data)
	}
	return records
}

// contentsFor returns the contents that a way can express, with complete expectations.
func contentsFor(w way, f form) (list []content) {
	for _, c := range contents {
		for _, d := range intendedDifferences {
			if d.content == c.name && d.appliesTo(w, f) {
				c.expectation = d.expectation
			}
		}
		if c.state == nil {
			c.state = c.records
		}
		if w.canExpress(c) {
			list = append(list, c)
		}
	}
	return list
}

// canShareRequest reports whether a content leaves the others of its request unaffected.
func (c content) canShareRequest() bool { return c.refusal == "" && c.owner == "" && c.lease == "" }
