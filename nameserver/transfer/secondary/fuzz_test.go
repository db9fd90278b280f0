package secondary

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"net"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// fakeConn is a connection without writing and deadlines.
type fakeConn struct {
	net.Conn
	*bytes.Reader
}

func (c fakeConn) Read(b []byte) (int, error)      { return c.Reader.Read(b) }
func (c fakeConn) SetReadDeadline(time.Time) error { return nil }
func (c fakeConn) Close() error                    { return nil }

// framed returns messages in the format for TCP.
func framed(t testing.TB, messages ...*dns.Msg) (out []byte) {
	for _, m := range messages {
		m.Compress = true
		b, err := m.Pack()
		require.NoError(t, err)
		out = append(binary.BigEndian.AppendUint16(out, uint16(len(b))), b...)
	}
	return out
}

// Any response to IXFR or AXFR is either rejected, or results in changes that can be encoded and
// applied, and in records within the zone.
func FuzzTransferIn(f *testing.F) {
	q := new(dns.Msg)
	q.SetQuestion("z.test.", dns.TypeIXFR)
	q.Id = 0
	for _, lines := range [][]string{
		{"SOA 5"},
		{"SOA 6", ns, "SOA 6"},
		{"SOA 6", ns, "a.z.test. 60 MX 1 b.z.test.", "SOA 6"},
		{"SOA 6", "SOA 5", "a.z.test. 60 A 192.0.2.1", "SOA 6", "a.z.test. 60 A 192.0.2.2", "SOA 6"},
		{"SOA 7", "SOA 5", "a.z.test. 60 TXT x", "SOA 6", "SOA 6", "SOA 7", "b.z.test. 60 CNAME a.z.test.", "SOA 7"},
		{"SOA 6", "SOA 5", "a.z.test. 60 RRSIG A 13 2 60 20300101000000 20200101000000 1 z.test. AAAA", "SOA 6", "SOA 6"},
	} {
		f.Add(framed(f, answer(f, q, lines...)), true)
		q.Question[0].Qtype = dns.TypeAXFR
		f.Add(framed(f, answer(f, q, lines...)), false)
		q.Question[0].Qtype = dns.TypeIXFR
	}

	s := storetest.New(f)
	s.LoadText("z.test. 60 SOA ns.z.test. h.z.test. 5 1 1 60 1\nz.test. 60 NS ns.z.test.\na.z.test. 60 A 192.0.2.1\n")
	setting, err := EncodePrimaries([]Primary{startPrimary(f, nil).addr()})
	require.NoError(f, err)
	s.Must(record.SetZoneSettingOp(zoneName, record.ZoneSecondary, setting))

	f.Fuzz(func(t *testing.T, octets []byte, incremental bool) {
		tr := transferReader{
			apex:          zoneName,
			bounds:        draft.Bounds{Records: 500, Octets: 1 << 20},
			incremental:   incremental,
			currentSerial: 5,
		}

		ex := &exchange{
			client:   &Client{},
			r:        bufio.NewReader(bytes.NewReader(octets)),
			conn:     fakeConn{Reader: bytes.NewReader(nil)},
			question: question{apex: zoneName, qtype: record.TypeAXFR},
			deadline: time.Now().Add(time.Minute),
			stall:    time.Minute,
		}

		if incremental {
			ex.qtype = record.TypeIXFR
		}
		if ex.readRecords(tr.add) != nil {
			return
		}

		if tr.content != nil {
			for set := range tr.content.RRsets() {
				require.True(t, set.Name.In(zoneName), "%v %v was accepted", set.Name, set.Type)
				require.False(t, set.Type.Meta(), "%v %v was accepted", set.Name, set.Type)
			}
			return
		}

		view := s.View()
		zone, _ := view.FindZone(zoneName)
		view.Close()
		zs := &zoneState{zone: zone, setting: setting}

		for i := range tr.steps {
			step := &tr.steps[i]
			step.From = zone.Serial
			c, err := step.change(zs, "primary 192.0.2.1", nil)
			if err != nil {
				continue
			}

			b, err := c.AppendBinary(nil)
			require.NoError(t, err)
			again, err := record.DecodeChange(b)
			require.NoError(t, err)
			require.Equal(t, c, again, "encoded and decoded")

			index := s.Store.Applied() + 1
			res := s.Store.Apply([]store.Entry{{Index: index, Term: 1, Time: int64(index), Changes: [][]byte{b}}})[0][0]
			require.NotContains(t, res.Reason, "cannot digest", "the change made the store panic")
		}
	})
}
