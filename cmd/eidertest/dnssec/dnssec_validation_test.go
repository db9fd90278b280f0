package dnssec_test

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// brokenVersion returns a version with one invalid signature.
func (s *externalSigner) brokenVersion(serial uint32, lines ...string) *signedVersion {
	v := s.sign(serial, append(lines, spoiledLines...)...)
	flipSignatureBit(v, nil)
	return v
}

// startValidatingSecondary starts a cluster with a secondary zone at serial 10.
func startValidatingSecondary(
	t *testing.T, nodes int, s *externalSigner, policy string, lines ...string,
) (*eidertest.Cluster, *versionServer) {
	t.Helper()
	SkipIfSigned(t, "another server signs the zone")
	c := StartCluster(t, nodes, nil)
	primary := startVersionServer(t)
	primary.publish(s.sign(10, lines...))
	Run(t, c, "zone", "create", s.apex, "primaries="+primary.addr, "dnssec-validation="+policy, "notify=off")
	for _, n := range c.Nodes {
		waitServedSerial(t, n, s.apex, 10)
	}
	return c, primary
}

// waitRefreshes waits for two more SOA queries, so that a whole refresh lies in between.
func (s *versionServer) waitRefreshes(t *testing.T, apex string) {
	t.Helper()
	before := s.count(apex, dns.TypeSOA)
	testenv.Until(t, "two refreshes", func() bool { return s.count(apex, dns.TypeSOA) >= before+2 })
}

// waitValidationZones waits for a value of the leader's metric.
func waitValidationZones(t *testing.T, c *eidertest.Cluster, state string, want int) {
	t.Helper()
	testenv.Until(t, fmt.Sprintf("%d zones are %s", want, state), func() bool {
		return MetricValue(t, c.Nodes[LeaderIndex(t, c)], `eider_dnssec_validation_zones{state="`+state+`"}`) == want
	})
}

func requireTexts(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		assert.Contains(t, out, text, "missing %q in:\n%s", text, out)
	}
}

// A broken version is transferred once, even across elections, and reported until it is corrected.
func TestRefusedVersionIsRememberedAndReported(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	c, primary := startValidatingSecondary(t, 3, s, "enforce", intactLines...)
	primary.publish(s.brokenVersion(11))
	waitValidationZones(t, c, "refused", 1)
	leader := c.Nodes[LeaderIndex(t, c)]
	status, _ := c.Run("cluster", "status", "-c", c.Config)
	CheckShownOutput(t, "refused version", status)
	requireTexts(t, status, "serial 11 of signed.test. failed DNSSEC validation: spoiled.signed.test. A has an invalid signature",
		"serial 10 is still served, and its signatures are valid until "+s.expiration.UTC().Format(time.RFC3339))
	left := MetricValue(t, leader, "eider_dnssec_validation_expiry_seconds")
	assert.GreaterOrEqual(t, left, 19*86400)
	assert.LessOrEqual(t, left, 20*86400)

	transfers := primary.count(s.apex, dns.TypeAXFR, dns.TypeIXFR)
	leader.Kill()
	waitValidationZones(t, c, "refused", 1)
	primary.waitRefreshes(t, s.apex)
	n := primary.count(s.apex, dns.TypeAXFR, dns.TypeIXFR) - transfers
	assert.Zero(t, n, "the refused serial was transferred %d more times", n)
	require.NoError(t, leader.Start())
	for _, n := range c.Nodes {
		waitServedSerial(t, n, s.apex, 10)
	}

	primary.publish(s.sign(12, spoiledLines...))
	waitServedSerial(t, leader, s.apex, 12)
	waitValidationZones(t, c, "refused", 0)
	history := Run(t, c, "zone", "history", s.apex, "--json")
	assert.NotRegexp(t, `"(serial|to)": ?11\b`, history, "the broken step of the IXFR was committed")
	assert.Regexp(t, `"(serial|to)": ?12\b`, history, "the broken step of the IXFR was committed")
}

// The broken versions of two primaries are transferred once each.
func TestRefusedVersionsOfSeveralPrimaries(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs the zone")
	s := newExternalSigner("signed.test.")
	c := StartCluster(t, 1, nil)
	primaries := []*versionServer{startVersionServer(t), startVersionServer(t)}
	for _, p := range primaries {
		p.publish(s.sign(10))
	}
	Run(t, c, "zone", "create", s.apex, "primaries="+primaries[0].addr+","+primaries[1].addr, "dnssec-validation=enforce", "notify=off")
	waitServedSerial(t, c.Nodes[0], s.apex, 10)
	for i, p := range primaries {
		p.publish(s.brokenVersion(uint32(11 + i)))
		waitRefused(t, c, s.apex, uint32(11+i))
	}
	for _, p := range primaries {
		p.waitRefreshes(t, s.apex)
		n := p.count(s.apex, dns.TypeIXFR)
		assert.Equal(t, 1, n, "%d transfers of a broken version", n)
	}
	primaries[1].publish(s.sign(10)) // it withdraws its version
	testenv.Until(t, "the remaining version is reported", func() bool {
		status, _ := c.Run("cluster", "status", "-c", c.Config)
		return strings.Contains(status, "serial 11 of signed.test. failed")
	})
}

// With log, a broken version is served and reported. A change of the policy takes effect without a
// new version.
func TestValidationPolicyChanges(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	c, primary := startValidatingSecondary(t, 1, s, "off", intactLines...)
	node := c.Nodes[0]
	primary.publish(s.brokenVersion(11))
	waitServedSerial(t, node, s.apex, 11)
	Run(t, c, "zone", "set", s.apex, "dnssec-validation=enforce")
	waitValidationZones(t, c, "invalid", 1)

	primary.publish(s.brokenVersion(12, "new A 192.0.2.1")) // the error is not in the difference
	waitRefused(t, c, s.apex, 12)
	Run(t, c, "zone", "set", s.apex, "dnssec-validation=log")
	waitServedSerial(t, node, s.apex, 12)
	status, _ := c.Run("cluster", "status", "-c", c.Config)
	requireTexts(t, status, "serial 12 of signed.test. is served although it failed DNSSEC validation")

	primary.publish(s.sign(13))
	waitValidationZones(t, c, "invalid", 0)
	out, err := c.Run("zone", "set", s.apex, "dnssec-validation=on", "-c", c.Config)
	require.Error(t, err, "invalid policy")
	assert.Contains(t, out, "valid values: off, log, enforce", "invalid policy")
}

// Within an hour of the expiration, only on-expiry=accept gives up the last valid version.
func TestPolicyForExpiringSignatures(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	c, primary := startValidatingSecondary(t, 1, s, "enforce,on-expiry=accept")
	primary.publish(s.brokenVersion(11))
	waitRefused(t, c, s.apex, 11)

	Run(t, c, "zone", "set", s.apex, "dnssec-validation=enforce,on-expiry=keep")
	for i, left := range []time.Duration{3 * time.Hour, 50 * time.Minute} { // one step would be an error
		s.expiration = time.Now().Add(left)
		primary.publish(s.sign(uint32(12 + i)))
		waitServedSerial(t, c.Nodes[0], s.apex, uint32(12+i))
	}
	s.expiration = time.Now().Add(240 * time.Hour)
	primary.publish(s.brokenVersion(14))
	waitRefused(t, c, s.apex, 14)
	waitValidationZones(t, c, "refused", 1)
	left := MetricValue(t, c.Nodes[0], "eider_dnssec_validation_expiry_seconds")
	assert.LessOrEqual(t, left, 3000, "the signatures expire in %d s, want at most 50 minutes", left)
	Run(t, c, "zone", "set", s.apex, "dnssec-validation=enforce,on-expiry=accept")
	waitServedSerial(t, c.Nodes[0], s.apex, 14)
	waitValidationZones(t, c, "invalid", 1)
}

// A new KSK, or the end of signing, is accepted as soon as the parent zone allows it.
func TestValidationFollowsTheParent(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("kid.zone.test.")
	c, primary := startValidatingSecondary(t, 1, s, "enforce")
	node := c.Nodes[0]
	unsigned := s.sign(11)
	clear(unsigned.sigs)
	delete(unsigned.sets, rrsetID{s.apex, dns.TypeDNSKEY})
	primary.publish(unsigned)
	waitRefused(t, c, s.apex, 11) // the DS is unknown

	primary.setDS(s.ksk)
	Run(t, c, "zone", "set", s.apex, "parent="+primary.addr)
	s.ksk = newSigningKey(s.apex, 257)
	primary.publish(s.sign(12))
	waitRefused(t, c, s.apex, 12)
	primary.setDS(s.ksk)
	waitServedSerial(t, node, s.apex, 12)

	Run(t, c, "zone", "replace", "zone.test", WriteFile(t, ZoneFile(c), ZoneText+"kid NS ns1\n"+s.ksk.ToDS(dns.SHA256).String()+"\n"))
	Run(t, c, "zone", "set", s.apex, "parent=")
	unsigned = s.sign(13)
	clear(unsigned.sigs)
	delete(unsigned.sets, rrsetID{s.apex, dns.TypeDNSKEY})
	primary.publish(unsigned)
	waitRefused(t, c, s.apex, 13)
	Run(t, c, "zone", "replace", "zone.test", WriteFile(t, ZoneFile(c), ZoneText+"kid NS ns1\n"))
	waitServedSerial(t, node, s.apex, 13)
}

// A small change costs few signatures, whether it arrives by IXFR, AXFR or `zone replace`.
func TestValidationIsIncremental(t *testing.T) {
	t.Parallel()
	for _, nsec3 := range []bool{false, true} {
		s := newExternalSigner("signed.test.")
		hosts := manyHosts("h", 1000)
		s.nsec3 = nsec3
		c, primary := startValidatingSecondary(t, 1, s, "enforce", hosts...)
		for i, source := range []string{"ixfr", "axfr", "file"} {
			before := MetricValue(t, c.Nodes[0], "eider_dnssec_validation_signatures_total")
			hosts = append(hosts[1:], source+".new A 192.0.2.1")
			v := s.sign(uint32(11+i), hosts...)
			if source == "file" {
				Run(t, c, "zone", "set", s.apex, "primaries=")
				Run(t, c, "zone", "replace", s.apex, WriteFile(t, filepath.Join(c.Dir, "next"), v.text()))
			} else {
				primary.locked(func() { primary.wholeOnly[s.apex] = source == "axfr" })
				primary.publish(v)
			}
			waitServedSerial(t, c.Nodes[0], s.apex, v.serial)
			n := MetricValue(t, c.Nodes[0], "eider_dnssec_validation_signatures_total") - before
			assert.GreaterOrEqual(t, n, 4, "NSEC3 %t, %s", nsec3, source)
			assert.LessOrEqual(t, n, 20, "NSEC3 %t, %s", nsec3, source)
		}
	}
}

// largeRecords returns TXT records with about size bytes in total.
func largeRecords(prefix string, size int) (lines []string) {
	for i := range size / 250 {
		lines = append(lines, fmt.Sprintf("%s%d TXT %0250d", prefix, i/100, i))
	}
	return lines
}

// A step of an IXFR with the size of 1000 names and their RSA signatures reaches all nodes as one
// change, also one that was down.
func TestLargeIXFRStepIsIncremental(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	hosts := manyHosts("h", 300)
	c, primary := startValidatingSecondary(t, 3, s, "enforce", hosts...)
	stopped := FollowerOf(t, c)
	stopped.Kill()
	for i, prefix := range []string{"a", "b", "c"} { // more than one Raft message holds
		hosts = append(hosts, largeRecords(prefix, 1600<<10)...)
		primary.publish(s.sign(uint32(11+i), hosts...))
		waitServedSerial(t, c.Nodes[LeaderIndex(t, c)], s.apex, uint32(11+i))
	}
	require.NoError(t, stopped.Start())
	for _, n := range c.Nodes {
		waitServedSerial(t, n, s.apex, 13)
		assert.NotContains(t, n.Log(), "incremental transfer failed", "node %s transferred the whole zone", n.ID)
	}
}

// Steps that exceed one change are committed in parts, but never up to a broken version.
func TestLargeIXFRWithBrokenSteps(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	c, primary := startValidatingSecondary(t, 1, s, "enforce")
	first := largeRecords("a", 2<<20)
	second := largeRecords("b", 2<<20)
	primary.publish(s.sign(11, first...), s.sign(12, slices.Concat(first, second)...))
	waitServedSerial(t, c.Nodes[0], s.apex, 12)
	n := primary.count(s.apex, dns.TypeAXFR)
	assert.Equal(t, 1, n, "%d whole transfers, want only the first", n)
	primary.publish(s.brokenVersion(13, first...), s.sign(14))
	waitServedSerial(t, c.Nodes[0], s.apex, 14)
	assert.True(t, Logs(c.Nodes[0], "serial 13 in between is invalid"), "the broken step did not cause a whole transfer")
}

// With enforce, nothing changes a signed primary zone except a valid new version.
func TestEnforceProtectsPrimaryZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs the zone")
	c := StartCluster(t, 3, nil)
	s := newExternalSigner("signed.test.")
	path := filepath.Join(c.Dir, "signed.test.zone")
	follower := FollowerOf(t, c)
	Run(t, c, "zone", "load", WriteFile(t, path, s.sign(10).text()))
	Run(t, c, "zone", "set", s.apex, "dnssec-validation=enforce", "notify=off", "-n", follower.ID)

	refused := []struct {
		file *signedVersion
		args []string
	}{
		{file: s.sign(10), args: []string{"record", "add", "www.signed.test", "A", "192.0.2.2"}},
		{file: s.sign(9, "www A 192.0.2.2"), args: []string{"zone", "load", path}}, // Eider would raise the serial
		{file: s.brokenVersion(11), args: []string{"zone", "load", "--force", path}},
		{file: s.brokenVersion(11), args: []string{"zone", "replace", s.apex, path}},
	}

	for _, step := range refused {
		WriteFile(t, path, step.file.text())
		out, err := c.Run(append(step.args, "-c", c.Config, "-n", follower.ID)...)
		require.Error(t, err, "%v: %s", step.args, out)
		assert.Contains(t, out, "failed DNSSEC validation", "%v", step.args)
	}

	out, err := c.Run("zone", "replace", s.apex, WriteFile(t, path, s.sign(11).text()), "--confirm", "1h", "-c", c.Config)
	require.Error(t, err, "a change that cannot be reverted: %s", out)
	assert.Contains(t, out, "could not be reverted")

	waitServedSerial(t, follower, s.apex, 10)
	waitValidationZones(t, c, "refused", 1)
	Run(t, c, "zone", "replace", s.apex, WriteFile(t, path, s.sign(11, "www A 192.0.2.2").text()), "-n", follower.ID)
	waitValidationZones(t, c, "refused", 0)
	Run(t, c, "zone", "set", s.apex, "dnssec-validation=log", "-n", follower.ID)
	requireTexts(t, Run(t, c, "zone", "load", WriteFile(t, path, s.brokenVersion(12).text()), "-n", follower.ID),
		"OK", "failed DNSSEC validation")
}

// A load waits for a validation that takes longer than one request.
func TestLoadOutlastsSlowValidation(t *testing.T) {
	SkipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	s := newExternalSigner("signed.test.")
	parent := startVersionServer(t)
	parent.setDS(s.ksk)
	Run(t, c, "zone", "create", s.apex, "dnssec-validation=enforce", "parent="+parent.addr, "notify=off")
	path := WriteFile(t, filepath.Join(c.Dir, "signed.test.zone"), s.sign(10, manyHosts("h", 1500)...).text())
	load := exec.CommandContext(t.Context(), Binary, "zone", "load", path, "-c", c.Config)
	progress, err := load.StderrPipe()
	require.NoError(t, err)

	parent.locked(func() { // it does not respond in the meantime
		require.NoError(t, load.Start())
		for lines := bufio.NewScanner(progress); lines.Scan(); {
			if strings.Contains(lines.Text(), "still being validated") {
				return
			}
		}

		assert.Fail(t, "the load did not report that it waits")
	})

	require.NoError(t, load.Wait())
	waitServedSerial(t, c.Nodes[0], s.apex, 10)
	assert.Equal(t, 1, MetricValue(t, c.Nodes[0], `eider_dnssec_validations_total{outcome="valid"}`))
}

// An edit that was validated against the unsigned zone is not applied to a signed version.
func TestEditCannotOvertakeFirstSignedVersion(t *testing.T) {
	SkipIfSigned(t, "another server signs the zone")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	s := newExternalSigner("signed.test.")
	parent := startVersionServer(t)
	parent.setDS(s.ksk)
	Run(t, c, "zone", "create", s.apex, "dnssec-validation=enforce", "notify=off")
	Run(t, c, "record", "add", "first.signed.test", "A", "192.0.2.1")
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()

	Run(t, c, "zone", "set", s.apex, "parent="+strings.Replace(silent.Addr().String(), ":", "@", 1))
	edit := exec.CommandContext(t.Context(), Binary, "record", "add", "www.signed.test", "A", "192.0.2.2", "-c", c.Config)
	require.NoError(t, edit.Start())
	require.NoError(t, silent.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute)))
	query, err := silent.Accept() // the validation of the edit waits for the DS records
	require.NoError(t, err)
	Run(t, c, "zone", "set", s.apex, "parent="+parent.addr)
	_, loadErr := c.Run("zone", "load", WriteFile(t, filepath.Join(c.Dir, "signed.test.zone"), s.sign(10).text()), "-c", c.Config)
	require.NoError(t, errors.Join(silent.Close(), query.Close()))

	// On a slow host, the edit may come first.
	editErr := edit.Wait()
	if loadErr != nil {
		assert.NoError(t, editErr, "the load failed too: %v", loadErr)
	} else {
		assert.EqualValues(t, 10, ServedSerial(c.Nodes[0], s.apex), "the signed version is not served unchanged; edit: %+v", editErr)
	}
}

// The status and the check name zones whose signatures cannot be verified, and zone show stays aligned.
func TestUnverifiedSignaturesAreReported(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	c, primary := startValidatingSecondary(t, 1, s, "enforce", "@ DNSKEY 256 3 12 "+strings.Repeat("AAAA", 19))
	isReported := func() bool {
		status, _ := c.Run("cluster", "status", "-c", c.Config)
		return strings.Contains(status, "DNSSEC validation cannot detect wrong signatures in signed.test.")
	}
	testenv.Until(t, "the GOST key is reported", isReported)
	valid := MetricValue(t, c.Nodes[0], `eider_dnssec_validations_total{outcome="valid"}`)
	assert.Zero(t, valid, "the version counts as valid")
	for _, source := range [][]string{{"-c", c.Config}, {"--from-primary", primary.addr}} {
		out, err := c.Run(append([]string{"dnssec", "check", s.apex}, source...)...)
		require.Error(t, err, "dnssec check %v", source)
		assert.Contains(t, out, "its signatures cannot be verified", "dnssec check %v", source)
	}
	primary.publish(s.sign(11))
	testenv.Until(t, "the report ends", func() bool { return !isReported() })
	requireTexts(t, Run(t, c, "zone", "show", s.apex), "* dnssec-validation enforce\n", "* notify            off\n")
}
