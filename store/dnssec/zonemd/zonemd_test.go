package zonemd_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// example is the zone of RFC 8976 appendix A.1.
const example = `$ORIGIN example.
@    86400 IN SOA    ns1 admin 2018031900 1800 900 604800 86400
     86400 IN NS     ns1
     86400 IN NS     ns2
     86400 IN ZONEMD 2018031900 1 1 ( c68090d90a7aed716bc459f9340e3d7c1370d4d24b7e2fc3
                                      a1ddc0b9a87153b9a9713b3c9ae5cc27777f98b8e730044c )
ns1  3600  IN A      203.0.113.63
ns2  3600  IN AAAA   2001:db8::63
`

func sets(t *testing.T, text string) []record.RRset {
	t.Helper()
	var out []record.RRset
	_, err := zonefile.Read(strings.NewReader(text),
		zonefile.Options{Origin: record.MustName("example."), Lenient: true}, func(rr zonefile.RR) error {
			out = append(out, record.RRset{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}})
			return nil
		})
	require.NoError(t, err)

	slices.SortStableFunc(out, func(a, b record.RRset) int { return bytes.Compare(a.Name.Key(), b.Name.Key()) })
	return out
}

func TestVerify(t *testing.T) {
	edit := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(example) }
	zero := strings.Repeat("00", 24)
	before, rest, _ := strings.Cut(example, "     86400 IN ZONEMD")
	_, after, _ := strings.Cut(rest, ")\n")
	withoutZONEMD := before + after
	second := "     86400 IN ZONEMD 2018031900 1 1 " + zero + zero + "\n"
	unknown := "     86400 IN ZONEMD 2018031900 1 240 " + zero + "\n"

	tests := []struct {
		rule    string
		zone    string
		want    zonemd.Outcome
		wantErr string // substring of the error
	}{
		{rule: "appendix A.1", zone: example, want: zonemd.Verified},
		{rule: "3.3.1: the case of an owner is ignored", zone: edit("ns1  3600", "NS1  3600"), want: zonemd.Verified},
		{rule: "3.3.1: duplicate records count once", zone: example + "ns1 3600 IN A 203.0.113.63\n", want: zonemd.Verified},
		{
			rule: "3.3.1: the signature of the ZONEMD is excluded",
			zone: edit("ns1  3600", "@ 86400 IN RRSIG ZONEMD 13 1 86400 20300101000000 20200101000000 1 example. AAAA\nns1 3600"),
			want: zonemd.Verified,
		},
		{
			rule:    "3.3.1: any other signature counts",
			zone:    edit("ns1  3600", "@ 86400 IN RRSIG NS 13 1 86400 20300101000000 20200101000000 1 example. AAAA\nns1 3600"),
			wantErr: "digests differ",
		},
		{
			rule:    "3.3.1: a ZONEMD below the apex counts",
			zone:    example + "x 60 IN ZONEMD 2018031900 1 1 " + zero + zero + "\n",
			wantErr: "digests differ",
		},
		{rule: "a TTL", zone: edit("ns1  3600", "ns1 3601"), wantErr: "digests differ"},
		{rule: "an added record", zone: example + "x 60 IN A 192.0.2.1\n", wantErr: "digests differ"},
		{rule: "a removed record", zone: edit("ns2  3600  IN AAAA   2001:db8::63\n", ""), wantErr: "digests differ"},
		{rule: "4: no ZONEMD", zone: withoutZONEMD, want: zonemd.Absent},
		{rule: "4: another serial", zone: edit("ZONEMD 2018031900", "ZONEMD 2018031901"), wantErr: "for serial 2018031901"},
		{
			rule:    "4: two of one scheme and algorithm: neither is used",
			zone:    edit("ns1  3600", second+"ns1 3600"),
			wantErr: "two ZONEMD",
		},
		{
			rule: "4: an unknown algorithm with a valid record",
			zone: edit("ns1  3600", unknown+"ns1 3600"),
			want: zonemd.Verified,
		},
		{rule: "4: only an unknown algorithm", zone: edit("2018031900 1 1 (", "2018031900 1 240 ("), want: zonemd.Unknown},
		{rule: "4: only an unknown scheme", zone: edit("2018031900 1 1 (", "2018031900 240 1 ("), want: zonemd.Unknown},
		{
			rule:    "4: a digest of another length",
			zone:    edit("2018031900 1 1 (", "2018031900 1 2 ("),
			wantErr: "48 bytes, expected 64",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := zonemd.Verify(record.MustName("Example."), slices.Values(sets(t, tt.zone)))

			if tt.wantErr != "" {
				assert.ErrorIs(t, err, zonemd.ErrMismatch)
				assert.ErrorContains(t, err, tt.wantErr)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
		})
	}
}

// Generated digests verify with both algorithms.
func TestGeneratedDigestsVerify(t *testing.T) {
	apex := record.MustName("example.")
	all := sets(t, example)

	for _, name := range []string{"sha384", "sha512"} {
		t.Run(name, func(t *testing.T) {
			algorithm, err := zonemd.ParseAlgorithm(name)
			require.NoError(t, err)

			h := zonemd.NewHasher(algorithm, apex)
			for _, set := range all {
				h.Add(set)
			}
			digest := record.RRset{
				Name: apex,
				Type: record.TypeZONEMD,
				TTL:  60,
				Data: [][]byte{zonemd.RData(2018031900, algorithm, h.Sum())},
			}
			assert.Equal(t, 5, h.Count())

			zone := slices.DeleteFunc(slices.Clone(all), func(r record.RRset) bool { return r.Type == record.TypeZONEMD })
			zone = slices.Insert(zone, 1, digest)
			got, err := zonemd.Verify(apex, slices.Values(zone))
			require.NoError(t, err)
			assert.Equal(t, zonemd.Verified, got)
		})
	}
}

func TestUnknownAlgorithmsAreRefused(t *testing.T) {
	_, err := zonemd.ParseAlgorithm("md5")
	assert.Error(t, err)

	assert.Nil(t, zonemd.NewHasher(240, record.MustName("example.")))
}
