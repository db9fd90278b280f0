package admin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// newStoreClient returns a client of a server on a real store with the zone z.test.
func newStoreClient(t *testing.T) (*zonetest.Proposer, *client.Client) {
	t.Helper()
	d := zonetest.NewProposer(t)
	s, err := New(Options{Proposer: d, Reader: func() store.Reader { return d.View() }})
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, s.Close())
	})

	path := socketPath(t)
	_, err = s.Listen(path)
	require.NoError(t, err)

	c := client.New(path)
	t.Cleanup(c.Close)

	apex := record.MustName("z.test")
	data, err := zoneconfig.DefaultZoneData(apex)
	require.NoError(t, err)
	created := applyOps(t, c, record.Op{Kind: record.OpZoneCreate, Name: apex, TTL: 300, Data: data})
	require.Equal(t, record.OK, created.Status, "creating the zone")
	return d, c
}

func applyOps(t *testing.T, c *client.Client, ops ...record.Op) record.Result {
	t.Helper()
	results, err := c.Propose(t.Context(), []record.Change{{Ops: ops}})
	require.NoError(t, err)
	return results[0]
}

// zoneText returns the serial of z.test and its content without the serial.
func zoneText(t *testing.T, p *zonetest.Proposer) (serial uint32, text string) {
	t.Helper()
	v := p.View()
	defer v.Close()
	z, ok := v.FindZone(record.MustName("z.test"))
	require.True(t, ok, "the zone does not exist")
	var b []byte
	for set := range v.RRsets(z.ID, "") {
		if set.Type == record.TypeSOA {
			set.Data = [][]byte{record.WithSerial(set.Data[0], 0)}
		}
		b = zonefile.AppendRRset(b, set)
	}
	return z.Serial, string(b)
}

func parseOp(t *testing.T, kind record.OpKind, flags uint8, text string) record.Op {
	t.Helper()
	rr, err := zonefile.ParseRR(text, zonefile.LineOptions{DefaultTTL: 300})
	require.NoError(t, err)
	return record.Op{Kind: kind, Flags: flags, Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}}
}

// randomOp returns a random change of z.test. The changes cover everything that a diff can contain:
// TTLs, signatures with and without the covered records, CNAMEs that replace data, and the apex.
func randomOp(t *testing.T, r *rand.Rand) record.Op {
	t.Helper()
	owner := fmt.Sprintf("n%d.z.test.", r.IntN(12))
	ttl := 60 * (1 + r.IntN(3))
	add := func(format string, a ...any) record.Op {
		return parseOp(t, record.OpAdd, record.OpLenient, fmt.Sprintf(format, a...))
	}
	switch r.IntN(10) {
	case 0:
		return add("%s %d A 192.0.2.%d", owner, ttl, r.IntN(5))
	case 1:
		return add(`%s %d TXT "%d"`, owner, ttl, r.IntN(5))
	case 2:
		return parseOp(t, record.OpRemove, 0, fmt.Sprintf("%s A 192.0.2.%d", owner, r.IntN(5)))
	case 3:
		return record.Op{Kind: record.OpRemoveRRset, Name: record.MustName(owner), Type: record.TypeTXT}
	case 4:
		return record.Op{Kind: record.OpRemoveName, Name: record.MustName(owner)}
	case 5:
		return parseOp(t, record.OpReplaceRRset, record.OpLenient, fmt.Sprintf("%s %d CNAME c%d.z.test.", owner, ttl, r.IntN(3)))
	case 6:
		return add("%s %d RRSIG A 13 3 300 20300101000000 20200101000000 %d z.test. AAAA", owner, ttl, r.IntN(3))
	case 7:
		return add("z.test. %d NS ns%d.z.test.", ttl, r.IntN(3))
	case 8:
		return add("z.test. %d SOA ns.z.test. h.z.test. 1 3600 600 %d 60", ttl, 86400+r.IntN(3))
	}
	return add("%s %d NSEC %s A RRSIG NSEC", owner, ttl, owner)
}

// A rollback restores the previous content with a greater serial, after random changes, and can be
// reverted itself.
func TestRollback(t *testing.T) {
	d, c := newStoreClient(t)
	ctx := t.Context()
	const seed = 1
	r := rand.New(rand.NewPCG(seed, 1))
	apex := record.MustName("z.test")
	contents := map[uint32]string{}
	serial, text := zoneText(t, d)
	contents[serial] = text

	for range 1000 {
		ops := []record.Op{randomOp(t, r)}
		for r.IntN(3) == 0 {
			ops = append(ops, randomOp(t, r))
		}
		applyOps(t, c, ops...)
		serial, text = zoneText(t, d)
		contents[serial] = text
	}

	_, err := c.Rollback(ctx, apex, serial)
	assert.NoError(t, err, "to the present serial")
	now, _ := zoneText(t, d)
	assert.Equal(t, serial, now)

	oldest := serial
	for s := range contents {
		oldest = min(oldest, s)
	}
	targets := []uint32{oldest}
	for range 30 {
		targets = append(targets, oldest+uint32(r.IntN(int(serial-oldest)+1)))
	}

	for _, target := range targets {
		result, err := c.Rollback(ctx, apex, target)
		require.NoError(t, err, "%d", target)

		now, text := zoneText(t, d)
		require.Equal(t, contents[target], text, "%d", target)
		if result.Status == "OK" {
			assert.True(t, record.SerialLess(serial, now), "%d", target)
		}
		assert.Equal(t, now, result.Zones[0].Serial, "%d", target)

		contents[now] = text
		serial = now
	}
}

func TestHistoryByHTTP(t *testing.T) {
	d, c := newStoreClient(t)
	ctx := t.Context()
	apex := record.MustName("z.test")
	first, _ := zoneText(t, d)
	for i := range 5 {
		applyOps(t, c, parseOp(t, record.OpAdd, 0, fmt.Sprintf("n%d.z.test. 60 A 192.0.2.1", i)))
	}
	applyOps(t, c, parseOp(t, record.OpRemove, 0, "n0.z.test. A 192.0.2.1"))

	list := func(t *testing.T, limit uint32) (got []string) {
		_, err := c.History(ctx, apex, limit, func(e history.ChangeEntry) error {
			got = append(got, fmt.Sprintf("%d>%d start=%v changes=%d", e.From-first, e.To-first, e.Start, len(e.Changes)))
			assert.Regexp(t, "^(user |uid |admin socket$)", e.By)
			assert.NotZero(t, e.Index)
			return nil
		})
		require.NoError(t, err)
		return got
	}

	t.Run("the last two changes", func(t *testing.T) {
		assert.Equal(t, []string{"5>6 start=false changes=3", "4>5 start=false changes=3"}, list(t, 2))
	})

	t.Run("the whole history ends with its start", func(t *testing.T) {
		all := list(t, 0)
		require.Len(t, all, 7)
		assert.Regexp(t, "start=true changes=0$", all[6])
	})

	diff := func(from uint32, to *uint32) (string, error) {
		var lines []string
		_, err := c.Diff(ctx, apex, from, to, func(l history.DiffLine) error {
			if l.Type != "SOA" {
				lines = append(lines, l.String())
			}
			return nil
		})
		return strings.Join(lines, "|"), err
	}

	second := first + 2
	last := first + 6
	tests := []struct {
		rule string
		from uint32
		to   *uint32
		want string
		fail string
	}{
		{rule: "to now", from: first + 4, want: "- n0.z.test. 60 IN A 192.0.2.1|+ n4.z.test. 60 IN A 192.0.2.1"},
		{
			rule: "records that were added and removed again are omitted",
			from: first,
			want: "+ n1.z.test. 60 IN A 192.0.2.1|+ n2.z.test. 60 IN A 192.0.2.1|" +
				"+ n3.z.test. 60 IN A 192.0.2.1|+ n4.z.test. 60 IN A 192.0.2.1",
			fail: "",
		},
		{rule: "between two", from: first, to: &second, want: "+ n0.z.test. 60 IN A 192.0.2.1|+ n1.z.test. 60 IN A 192.0.2.1"},
		{rule: "nothing", from: last, want: ""},
		{rule: "nothing, in the past", from: second, to: &second, want: ""},
		{rule: "a serial that never existed", from: last + 7, want: "", fail: "not among the available serials"},
		{rule: "backwards", from: last, to: &second, want: "", fail: "is older than"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := diff(tt.from, tt.to)
			assert.Equal(t, tt.want, got)
			if tt.fail == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.fail)
			}
		})
	}

	t.Run("a rollback to before the journal names the available serials", func(t *testing.T) {
		applyOps(t, c, record.SetZoneSettingOp(apex, record.ZoneJournal, record.JournalBounds{Count: 2}.Append(nil)))

		_, err := c.Rollback(ctx, apex, first+1)

		assert.ErrorContains(t, err, fmt.Sprintf("from %d to %d", first+4, last))
	})

	for path, status := range map[string]int{
		"GET /v1/zone/history?zone=none.test":             404,
		"GET /v1/zone/history?zone=z.test&limit=x":        400,
		"GET /v1/zone/diff?zone=z.test":                   400,
		"GET /v1/zone/diff?zone=z.test&from=-1":           400,
		"GET /v1/zone/diff?zone=z.test&from=1&to=x":       400,
		"GET /v1/zone/diff?zone=none.test&from=1":         404,
		"POST /v1/zone/rollback?zone=z.test":              400,
		"POST /v1/zone/rollback?zone=z.test&serial=x":     400,
		"POST /v1/zone/rollback?zone=none.test&serial=1":  404,
		"POST /v1/zone/rollback?zone=z.test&serial=99999": 409,
	} {
		method, url, _ := strings.Cut(path, " ")
		req, err := http.NewRequestWithContext(ctx, method, "http://"+client.Host+url, nil)
		require.NoError(t, err)
		resp, err := c.RoundTrip(req)
		require.NoError(t, err)
		resp.Body.Close()
		assert.Equal(t, status, resp.StatusCode, path)
	}
}

// racingProposer makes another change before each proposal.
type racingProposer struct {
	*zonetest.Proposer
	competing record.Change
}

func (r *racingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if _, err := r.Proposer.Propose(ctx, []record.Change{r.competing}); err != nil {
		return nil, err
	}
	return r.Proposer.Propose(ctx, changes)
}

// A rollback never reverts a change that it has not seen.
func TestRollbackKeepsAConcurrentChangeOfAnotherName(t *testing.T) {
	d, c := newStoreClient(t)
	first, _ := zoneText(t, d)
	applyOps(t, c, parseOp(t, record.OpAdd, 0, "a.z.test. 60 A 192.0.2.1"))
	between := parseOp(t, record.OpAdd, 0, "between.z.test. 60 A 192.0.2.1")

	s, err := New(Options{
		Proposer: &racingProposer{Proposer: d, competing: record.Change{Ops: []record.Op{between}}},
		Reader:   func() store.Reader { return d.View() },
	})
	require.NoError(t, err)
	defer s.Close()

	path := socketPath(t)
	_, err = s.Listen(path)
	require.NoError(t, err)
	racing := client.New(path)
	defer racing.Close()

	_, err = racing.Rollback(t.Context(), record.MustName("z.test"), first)

	require.NoError(t, err)
	_, text := zoneText(t, d)
	assert.Contains(t, text, "between.z.test.")
	assert.NotContains(t, text, "a.z.test.")
}
