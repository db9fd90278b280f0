package protocol_test

import (
	"encoding/binary"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eider-conformance/peer"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
	"github.com/eider-dns/eider/zonefile/oddrecords"
)

var (
	oddRecords = flag.Int("odd", 1000, "number of unusual records to add and transfer to other servers")
	oddSeed    = flag.Uint64("odd-seed", testenv.Seed(1), "seed for the unusual records")
)

// stricterRefusals are fragments of the errors for records that NSD, Knot and BIND accept, but that
// an RFC or a later release of those servers rejects.
var stricterRefusals = []string{
	"to start with an OID",         // RFC 4034 appendix A.1.1
	"65535, which is reserved",     // RFC 9460 section 14.3.2
	"ohttp to have no value",       // RFC 9540 section 4
	"tls-supported-groups to have", // its Internet-Draft
	"a target of at least 1",       // RFC 7553 section 4.4
	"an expression such as",        // undefined in POSIX
	"a digest, got none",           // RFC 4255 section 3.1.3
	"0, which is reserved",         // RFC 4398 section 2.1
	"hash algorithm 1",             // RFC 5155 section 11
	"algorithm other than 0",       // RFC 4025 section 2.4: 0 means no key
	"never more than 2500",         // RFC 5155 section 10.3
	"as many labels as the signer", // RFC 4034 section 3.1: a signer signs only names at or below itself
}

// oddZone is a zone with one unusual record.
type oddZone struct {
	apex              string
	form              oddrecords.Form
	owner             record.Name
	data              []byte
	sentAsLine        bool // the record fit on an admin line
	accepted          bool
	powerDNSMayReject bool   // PowerDNS may reject the zone
	response          string // to the admin line
}

// Every record that Eider accepts, as a line or an UPDATE, can be transferred to NSD, Knot, BIND
// and PowerDNS. Records that one of them rejects are refused, or accepted with a warning if only
// PowerDNS rejects them. Each record has its own zone.
func TestOddRecordsReachSecondaries(t *testing.T) {
	t.Parallel()
	for _, k := range peer.Secondaries {
		if _, err := k.Path(); err != nil {
			t.Skip(err)
		}
	}

	c := NewCluster(t, 1, map[string]any{"limits": map[string]any{"transfers": 1000}})
	node := c.Nodes[0]
	zones := oddZones(t, c)
	require.NoError(t, node.Start("-z", ZoneFile(c)))
	testenv.Until(t, "the last zone is loaded", func() bool { return len(node.Data(zones[len(zones)-1].apex, dns.TypeSOA)) == 1 })
	for _, permission := range []string{"update", "transfer"} {
		Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.1", "--allow", permission)
	}
	addOddRecords(t, node, zones)

	raw := map[string]peer.Raw{}
	for _, z := range zones {
		if !z.accepted {
			raw[z.apex] = peer.Raw{Owner: z.owner.String(), Type: uint16(z.form.Type), Data: z.data}
		}
	}

	t.Logf("%d of %d unusual records were accepted", len(zones)-len(raw), len(zones))
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	other, err := peer.StartPrimary(ports[0], raw)
	require.NoError(t, err)
	t.Cleanup(other.Stop)

	loaded := make([][]bool, len(peer.Secondaries))
	var wg sync.WaitGroup
	for i, k := range peer.Secondaries {
		dir := t.TempDir()
		wg.Go(func() { loaded[i] = transferOddZones(t, k, dir, zones, node.Query, other) })
	}
	wg.Wait()

	// No record is refused without need.
	for zoneIndex, z := range zones {
		everywhere := true
		for i, h := range loaded {
			everywhere = everywhere && h != nil && (h[zoneIndex] || peer.Secondaries[i].Name == otherservers.PowerDNS.Name)
		}
		refusedByWireCheck := interop.Check(z.owner, z.form.Type, z.data) != nil // rather than by the state machine
		isDeliberate := slices.ContainsFunc(stricterRefusals, func(s string) bool { return strings.Contains(z.response, s) })
		if z.accepted || !refusedByWireCheck || isDeliberate {
			continue
		}
		assert.False(t, everywhere, "%v is refused, but NSD, Knot and BIND accept it: %s", z.form, z.response)
	}
}

// oddZones returns the zones and writes them to one zone file.
func oddZones(t *testing.T, c *eidertest.Cluster) (zones []*oddZone) {
	var file strings.Builder
	for i, f := range oddrecords.Some(*oddSeed, *oddRecords) {
		z := &oddZone{apex: fmt.Sprintf("z%d.test.", i), form: f}
		z.owner, z.data = f.In(record.MustName(z.apex))
		z.powerDNSMayReject = interop.CheckPowerDNS(z.owner, f.Type, z.data) != nil
		zones = append(zones, z)
		fmt.Fprintf(&file, "%s 300 SOA [\"ns.invalid\", \"hostmaster.invalid\"]\n%s 300 NS ns.invalid\n", z.apex, z.apex)
	}
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(file.String()), 0o644))
	return zones
}

// addOddRecords adds each record both as a line and as an UPDATE. The outcomes must agree.
func addOddRecords(t *testing.T, node *eidertest.Node, zones []*oddZone) {
	t.Helper()
	const maxLineLength = 60 << 10
	var lines []string
	var typed []*oddZone
	for i, z := range zones {
		text := zonefile.FormatRData(z.form.Type, z.data)
		if i%2 == 0 {
			text = fmt.Sprintf(`\# %d %x`, len(z.data), z.data)
		}
		owner := strings.ReplaceAll(z.owner.String(), "#", `\#`) // or it would start a comment
		line := fmt.Sprintf("ADD: %s 300 %s %s", owner, zonefile.TypeString(z.form.Type), text)
		if len(line) < maxLineLength {
			z.sentAsLine = true
			lines = append(lines, line)
			typed = append(typed, z)
		}
	}

	responses, err := node.Lines(lines...)
	require.NoError(t, err)
	for i, z := range typed {
		z.response = responses[i]
		if strings.HasPrefix(z.response, "OK") || strings.HasPrefix(z.response, "UNCHANGED") {
			z.accepted = true
		}
	}

	conn, err := net.Dial("tcp", node.Query)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(4*eidertest.Patience)))
	client := &dns.Conn{Conn: conn}
	for i, z := range zones {
		packet := oddUpdate(uint16(i), z)
		if len(packet) > dns.MaxMsgSize {
			continue // too large for a message
		}
		_, err := client.Write(packet)
		require.NoError(t, err)
		r, err := client.ReadMsg()
		require.NoError(t, err)
		ok := r.Rcode == dns.RcodeSuccess
		if z.sentAsLine {
			assert.Equal(t, z.accepted, ok, "%v: UPDATE returned %s, the line %s", z.form, dns.RcodeToString[r.Rcode], z.response)
		}
		z.accepted = z.accepted || ok
	}
}

// oddUpdate returns a raw UPDATE message that adds the zone's record.
func oddUpdate(id uint16, z *oddZone) []byte {
	b := binary.BigEndian.AppendUint16(nil, id)
	b = append(b, dns.OpcodeUpdate<<3, 0, 0, 1, 0, 0, 0, 1, 0, 0)
	b = append(append(b, record.MustName(z.apex)...), 0, byte(dns.TypeSOA), 0, dns.ClassINET)
	b = append(b, z.owner...)
	b = binary.BigEndian.AppendUint16(b, uint16(z.form.Type))
	b = append(b, 0, dns.ClassINET, 0, 0, 1, 44)
	b = binary.BigEndian.AppendUint16(b, uint16(len(z.data)))
	return append(b, z.data...)
}

// transferOddZones starts a secondary for all zones. Zones with an accepted record come from the
// node, the rest from the other primary. It waits for the node's zones and reports which zones are
// loaded.
func transferOddZones(t *testing.T, k peer.Kind, dir string, zones []*oddZone, node string, other *peer.Primary) []bool {
	list := make([]peer.Zone, len(zones))
	for i, z := range zones {
		list[i] = peer.Zone{Apex: z.apex, File: filepath.Join(dir, z.apex+"zone"), Primary: node}
		if !z.accepted {
			list[i].Primary = other.Addr
		}
	}

	s, err := k.Start(dir, list)
	if !assert.NoError(t, err) {
		return nil
	}
	defer s.Stop()

	var loaded []bool
	isMissing := func(i int) bool {
		mayReject := zones[i].powerDNSMayReject && k.Name == otherservers.PowerDNS.Name
		return zones[i].accepted && !loaded[i] && !mayReject
	}
	missing := func() (n int) {
		for i := range zones {
			if isMissing(i) {
				n++
			}
		}
		return n
	}

	last := len(zones) + 1
	progress := time.Now()
	for time.Since(progress) < eidertest.Patience {
		loaded, err = s.SOA(list)
		if !assert.NoError(t, err) {
			return nil
		}
		n := missing()
		if n == 0 {
			return loaded
		}

		if n < last {
			last = n
			progress = time.Now()
		}
		select {
		case <-t.Context().Done():
			return nil
		case <-time.After(200 * time.Millisecond):
		}
	}

	for i, z := range zones {
		if isMissing(i) {
			assert.Fail(t, k.Name+" rejects a zone", "%v\n%s", z.form, logLinesForZone(s.Log(), strings.TrimSuffix(z.apex, ".")))
		}
	}
	return loaded
}

// logLinesForZone returns the first log lines that mention zone.
func logLinesForZone(log, zone string) string {
	var lines []string
	for line := range strings.Lines(log) {
		if strings.Contains(line, zone) && len(lines) < 8 {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "")
}
