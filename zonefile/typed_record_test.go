package zonefile

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// No input causes a panic, and the readable form of a record is parsed as the same record.
func TestTypedRecordsRoundTrip(t *testing.T) {
	words := []string{
		"www", "@", "x@lab", "é", "Köln", `\195\188`, "xn--caf-dma.", " ", " ", " ", "\n", "\r\n", "\t", "(", ")", `"`, `"a b"`, ";", ";$ ",
		`\`, `\#`, "#", " TXT ", " MX 1 ", " CAA 0 issue ", " HTTPS 1 ", " IN ", "5m", "0", "v=spf1", "p=x", ".", " NOTHING", "alpn=h2",
	}

	random := rand.New(rand.NewPCG(1, 2))
	zone := record.MustName("a.test.")
	for range 30_000 {
		var text strings.Builder
		for range random.IntN(7) {
			text.WriteString(words[random.IntN(len(words))])
		}

		// The text is tried as a line, as rdata, and as a name with a part of the rdata.
		p := TypedParser{Zone: zone}
		records := p.ParseText("x" + text.String())
		for _, typ := range []string{"TXT", "MX", "CAA"} {
			records = append(records, p.ParseFields(Fields{Type: typ, Data: text.String()}))
		}
		records = append(records, p.ParseFields(Fields{Name: text.String(), Type: "CAA", Parts: []string{"0", "issue", text.String()}}))

		for _, rr := range records {
			if !rr.HasData || rr.Name == "" || rr.Type == record.Nothing {
				continue
			}

			// The rdata can be given as one text or in parts.
			fields := Fields{Name: ReadableName(rr.Name), Type: TypeString(rr.Type), Data: ReadableRData(rr.Type, rr.Data)}
			for _, fields.Parts = range [][]string{nil, SplitParts(rr.Type, fields.Data)} {
				again := p.ParseFields(fields)
				require.Equal(t, rr.Name.Lower(), again.Name.Lower(), "%+v", fields)
				require.Equal(t, string(rr.Data), string(again.Data), "%+v", fields)
			}
		}
	}
}

func TestDotAfterTheOriginIsNotAnsweredWithAnEscape(t *testing.T) {
	parser := TypedParser{Zone: record.MustName("x.test.")}

	err := parser.parseOwner(&Typed{}, parser.startField("name", "foo.@."))

	require.NotNil(t, err)
	require.Contains(t, err.What, "write foo")
}
