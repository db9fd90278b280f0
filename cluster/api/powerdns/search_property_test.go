package powerdns

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
	"github.com/eider-dns/eider/zonefile"
)

// randomZones generates zones and search texts from few words, so that many searches have matches.
type randomZones struct{ *rand.Rand }

func (r randomZones) pick(words ...string) string { return words[r.IntN(len(words))] }

func (r randomZones) name() string {
	if r.IntN(4) == 0 {
		return r.pick("xn--bcher-kva", `a\.b`, `n\000l`, `\001`, `K\195\164se`, `a\(b`, "0/25", `\@`, `\$x`) + "." + r.pick("a", "Sub")
	}
	return r.pick("www", "WWW.a", "mail", "_sip._udp", "*.w", "192.0", "2.1", "db8", "cafe", "a-b") + r.pick("", ".1", ".Sub")
}

func (r randomZones) record() string {
	var address [16]byte
	for range 4 {
		address[r.IntN(len(address))] = byte(r.UintN(256))
	}

	return r.name() + " 60 " + r.pick(
		fmt.Sprintf("A 192.0.%d.%d", r.IntN(3), r.IntN(256)),
		"AAAA "+netip.AddrFrom16(address).String(),
		"AAAA ::ffff:192.0.2.1",
		"MX 10 "+r.name(),
		"PTR "+r.name(),
		"SRV 1 2 5060 "+r.name(),
		"TXT "+r.pick(`"V=spf1 -all" "second part"`, `"K\195\164se"`, `"say \"cafe\""`, `""`, `"a.b"`),
		"HTTPS 1 . alpn=h2,h3",
		"LOC 52 22 23.000 N 4 53 32.000 E -2m 0m 10000m 10m",
	)
}

func (r randomZones) zone(apex string) string {
	lines := []string{"$ORIGIN " + apex, "@ 60 SOA ns. h. 1 2 3 4 5", "@ 60 NS ns."}
	for range 6 {
		lines = append(lines, r.record())
	}
	return strings.Join(lines, "\n") + "\n"
}

// searchText returns a part of a text, in any case, with or without wildcards.
func (r randomZones) searchText(text string) string {
	chars := []rune(text)
	start := r.IntN(len(chars))
	part := chars[start : start+1+r.IntN(len(chars)-start)]
	if r.IntN(4) == 0 {
		part[r.IntN(len(part))] = rune(r.pick("?", "*")[0])
	}
	return "*" + r.pick(string(part), strings.ToUpper(string(part))) + r.pick("*", "", ".")
}

// notationsOf returns the texts that the searches of both APIs match.
func notationsOf(set *record.RRset) []string {
	formatted := formatRRset(set, &record.Annotation{}, true)
	notations := []string{formatted.Name, set.Name.String(), zonefile.ReadableName(set.Name)}
	for i, data := range set.Data {
		notations = append(notations, formatted.Records[i].Content)
		notations = append(notations, zonefile.FormatRData(set.Type, data), zonefile.ReadableRData(set.Type, data))
	}
	return notations
}

func TestPrefilterOmitsNoStoredRRsetThatMatches(t *testing.T) {
	seed := testenv.Seed(1)
	r := randomZones{rand.New(rand.NewPCG(seed, 0))}
	var texts []string
	for i := range 30 {
		texts = append(texts, r.zone(fmt.Sprintf("z%d.%s.", i, r.pick("test", "Example.org", "xn--p1ai"))))
	}
	view := storetest.NewView(t, texts...)

	type storedRRset struct {
		id        string
		notations []string
	}
	idOf := func(set *record.RRset) string { return fmt.Sprint(set.Name, set.Type) }
	byZone := map[uint32][]storedRRset{}
	var allNotations []string
	for z := range view.Zones() {
		for set := range view.RRsets(z.ID, "") {
			byZone[z.ID] = append(byZone[z.ID], storedRRset{idOf(&set), notationsOf(&set)})
			allNotations = append(allNotations, notationsOf(&set)...)
		}
	}

	matches := 0
	omitted := 0
	for range 500 {
		q := r.searchText(r.pick(allNotations...))
		match, err := endpoint.NewWildcardFilter(q)
		require.NoError(t, err)
		filter := endpoint.NewPrefilter(q)

		for z := range view.Zones() {
			isCandidate := map[string]bool{}
			if !filter.SkipsZone(view, z) {
				for set := range filter.Candidates(view, z, "") {
					isCandidate[idOf(&set)] = !filter.Rejects(&set)
				}
			}

			for _, set := range byZone[z.ID] {
				for _, text := range set.notations {
					if match(text) {
						matches++
						require.True(t, isCandidate[set.id], "seed %d: %q matches %q of %s", seed, q, text, set.id)
					}
				}
			}
		}
		omitted += filter.Skipped()
	}
	assert.Positive(t, matches)
	assert.Positive(t, omitted)
}

func TestPrefilterLetsALongSearchCheckItsLimits(t *testing.T) {
	view := storetest.NewView(t, "$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n$GENERATE 1-3000 h$ 60 A 192.0.2.1\n")
	zone, _ := view.FindZone(record.MustName("example.org."))
	filter := endpoint.NewPrefilter("missing")

	passed := 0
	for range filter.Candidates(view, zone, "") {
		passed++
	}

	assert.Equal(t, 2, passed)
	assert.Equal(t, 3000, filter.Skipped())
	assert.False(t, filter.SkipsZone(view, zone))
}

func TestPrefilterKeepsZonesWhoseRRsetsDependOnOtherData(t *testing.T) {
	const start = "$ORIGIN example.org.\n@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\nwww 60 A 192.0.2.1\n"
	apex := record.MustName("example.org.")
	addComment, err := record.AnnotateOp(apex, record.MustName("www.example.org."), record.TypeA, 60, []record.Comment{{Text: "x"}}, nil)
	require.NoError(t, err)

	tests := []struct {
		name      string
		ops       []record.Op
		isSkipped bool
	}{
		{name: "only records", isSkipped: true},
		{name: "an ALIAS", ops: storetest.Add(t, "web.example.org. 60 ALIAS example.net.")},
		{name: "a comment", ops: []record.Op{addComment}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			st := storetest.New(t)
			st.LoadText(start)
			for _, op := range tt.ops {
				st.Must(op)
			}
			view := st.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			filter := endpoint.NewPrefilter("missing")

			assert.Equal(t, tt.isSkipped, filter.SkipsZone(view, zone))
		})
	}
}
