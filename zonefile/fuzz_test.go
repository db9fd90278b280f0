package zonefile

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/interop"
	"github.com/eider-dns/eider/zonefile/oddrecords"
)

// Any line is either rejected or survives formatting and parsing.
func FuzzParseRR(f *testing.F) {
	for t, s := range examples {
		f.Add("a.b 60 IN " + TypeString(t) + " " + s)
	}

	for _, s := range []string{
		`m.com MX ["a.com", 5] # x`, "a.b TXT hello ; there", `a.b TYPE65280 \# 2 0102`, `\035a.b A 1.2.3.4`,
		`a.b SOA ["n.b", "m.b", [1, 2, 3, 4, 5]]`, `a.b TXT ["x", "y"]`, "a.b", "a.b ANY", "@", `a\.b 1h30m IN CNAME \@.`,
		"a NSEC3 1 1 2 aabbccdd 2v", "a.b@office A 10.0.0.1", "a.b@office NOTHING", "a.b@c.d A 10.0.0.1",
		`a\@b A 10.0.0.1`, "@office 5 TXT x", "a.b@office",
	} {
		f.Add(s)
	}

	for _, s := range edgeCases {
		f.Add("a.b 60 IN " + s)
	}
	f.Add("büro.例え。test A 192.0.2.1")

	f.Fuzz(func(t *testing.T, line string) {
		rr, err := ParseRR(line, LineOptions{})
		target, targetErr := ParseTarget(line)
		if err != nil {
			require.NotEmpty(t, err.Error())
			require.NotContains(t, err.Error(), "\n")
			return
		}

		require.True(t, rr.Name.Valid())
		if rr.Type.Meta() {
			require.True(t, rr.Type.Local())
		}
		require.LessOrEqual(t, rr.TTL, uint32(record.MaxTTL))
		require.NoError(t, record.CheckRData(rr.Type, rr.Data))

		text := FormatRR(rr)
		again, err := ParseRR(text, LineOptions{})
		require.NoError(t, err)
		assertSameRR(t, rr, again)

		require.NoError(t, targetErr)
		require.Equal(t, rr.Name, target.Name)
		if target.HasData {
			require.Equal(t, string(rr.Data), string(target.Data))
		}
	})
}

// Any rdata that interop.Check accepts survives formatting and parsing.
func FuzzAcceptedRData(f *testing.F) {
	for _, form := range oddrecords.All() {
		if len(form.Data) < 1000 {
			f.Add(uint16(form.Type), form.Data)
		}
	}

	f.Fuzz(func(t *testing.T, typ uint16, data []byte) {
		rr := RR{Name: "\x012\x07example\x00", Type: record.Type(typ), Data: bytes.Clone(data)}
		if rr.Type == record.TypeNSEC3 {
			rr.Name = "\x042t7b\x00"
		}
		if rr.Type.Meta() || interop.Check(rr.Name, rr.Type, rr.Data) != nil || record.CanonicalRData(rr.Type, rr.Data) != nil {
			return
		}

		again, err := ParseRR(FormatRR(rr), LineOptions{})
		require.NoError(t, err)
		assertSameRR(t, rr, again)
	})
}

// Any file is either rejected with a position, or all its records survive formatting and parsing.
func FuzzRead(f *testing.F) {
	files, err := filepath.Glob("testdata/*.txtar")
	require.NoError(f, err)
	require.NotEmpty(f, files)

	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(f, err)
		_, zone, _ := strings.Cut(string(text), "-- zone.db --\n")
		zone, _, _ = strings.Cut(zone, "\n-- ")
		f.Add(zone)
	}

	for t, s := range examples {
		for words := strings.Fields(s); len(words) > 0; words = words[:len(words)-1] { // also records that end too early
			f.Add("$ORIGIN a.\n" + soa + "b " + TypeString(t) + " " + strings.Join(words, " ") + "\n")
		}
	}

	f.Add("$ORIGIN a.\n" + soa + "$GENERATE 1-3 t$ TXT \"\\\"rack $\\\" ${0,3,x}\"\n")
	f.Add("\xff\xfe@\x00\n\x00")
	f.Add("0\x00s")

	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(strings.ToUpper(text), "$GENERATE") && len(text) > 200 {
			return // too slow
		}

		for _, o := range []Options{{Name: "z"}, {Name: "z", Origin: record.MustName("a."), Lenient: true}} {
			var rrs []RR
			sum, err := Read(strings.NewReader(text), o, func(rr RR) error {
				rrs = append(rrs, rr)
				return nil
			})
			if err != nil {
				var positioned *Error
				require.ErrorAs(t, err, &positioned)
				require.NotEmpty(t, positioned.File)
				require.Positive(t, positioned.Line)
				require.NotContains(t, err.Error(), "\n")
				continue
			}

			require.Len(t, rrs, sum.Records)
			if len(rrs) > 0 {
				require.NotEmpty(t, sum.Apexes)
			}

			for _, rr := range rrs[:min(len(rrs), 300)] {
				_, ok := sum.ApexOf(rr.Name)
				require.True(t, ok, "%v is in no zone", rr.Name)
				require.Positive(t, rr.Line)

				target, err := ParseTarget(FormatRR(rr))
				require.NoError(t, err, FormatRR(rr))
				assertTargetSelects(t, rr, target)
			}
		}
	})
}
