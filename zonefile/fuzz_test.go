package zonefile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	forms "github.com/eider-dns/eider/cmd/eidertest/odd"
	"github.com/eider-dns/eider/store/record"
	text16 "github.com/eider-dns/eider/zonefile/text"
	"github.com/eider-dns/eider/zonefile/wire"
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
			if err.Error() == "" || strings.Contains(err.Error(), "\n") {
				t.Fatalf("%q is refused with %q", line, err)
			}
			return
		}
		if !rr.Owner.Valid() || (rr.Type.Meta() && !rr.Type.Local()) || rr.TTL > record.MaxTTL {
			t.Fatalf("%q was accepted as %+v", line, rr)
		}
		if err := record.CheckRData(rr.Type, rr.Data); err != nil {
			t.Fatalf("%q gave rdata %x: %v", line, rr.Data, err)
		}
		text := FormatRR(rr)
		again, err := ParseRR(text, LineOptions{})
		if err != nil || !sameRR(rr, again) {
			t.Fatalf("%q is written %q and reads back as %q, %v", line, text, FormatRR(again), err)
		}
		if targetErr != nil || target.Owner != rr.Owner || (target.HasData && !bytes.Equal(target.Data, rr.Data)) {
			t.Fatalf("%q is a record, but the target %+v, %v", line, target, targetErr)
		}
	})
}

// Any rdata that wire.Check accepts survives formatting and parsing.
func FuzzAcceptedRData(f *testing.F) {
	for _, form := range forms.All() {
		if len(form.Data) < 1000 {
			f.Add(uint16(form.Type), form.Data)
		}
	}
	f.Fuzz(func(t *testing.T, typ uint16, data []byte) {
		rr := RR{Owner: "\x012\x07example\x00", Type: record.Type(typ), Data: bytes.Clone(data)}
		if rr.Type == record.TypeNSEC3 {
			rr.Owner = "\x042t7b\x00"
		}
		if rr.Type.Meta() || wire.Check(rr.Owner, rr.Type, rr.Data) != nil || record.CanonicalRData(rr.Type, rr.Data) != nil {
			return
		}
		if again, err := ParseRR(FormatRR(rr), LineOptions{}); err != nil || !sameRR(rr, again) {
			t.Fatalf("%s %x is written %q and reads back as %q, %v", TypeString(rr.Type), data, FormatRR(rr), FormatRR(again), err)
		}
	})
}

// Any file is either rejected with a position, or all its records survive formatting and parsing.
func FuzzRead(f *testing.F) {
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		f.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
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
				e := &Error{}
				ok := errors.As(err, &e)
				fileWide := errors.Is(err, text16.ErrInvalidUTF16) // applies to the whole file, so it has no line
				if !ok || e.File == "" || (e.Line < 1 && !fileWide) || strings.Contains(err.Error(), "\n") {
					t.Fatalf("%q is refused with %#v", text, err)
				}
				continue
			}
			if sum.Records != len(rrs) || (len(rrs) > 0 && len(sum.Apexes) == 0) {
				t.Fatalf("%q: %d records, %+v", text, len(rrs), sum)
			}
			for i, rr := range rrs {
				if i == 300 {
					break
				}
				if _, ok := sum.ApexOf(rr.Owner); !ok || rr.Line < 1 {
					t.Fatalf("%q: %s is in none of %v", text, rr.Owner, sum.Apexes)
				}
				again, err := ParseTarget(FormatRR(rr))
				if err != nil || !targetMatches(again, rr) {
					t.Fatalf("%q is written %q and reads back as %+v, %v", text, FormatRR(rr), again, err)
				}
			}
		}
	})
}
