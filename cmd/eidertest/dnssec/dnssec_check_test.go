package dnssec_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func TestDNSSECCheckOfAnyZone(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	server := startVersionServer(t)
	dir := t.TempDir()
	good := s.sign(10, intactLines...)
	bad := s.brokenVersion(11)
	server.publish(bad)
	server.setDS(s.ksk)
	file := WriteFile(t, filepath.Join(dir, "good"), good.text())
	dsset := WriteFile(t, filepath.Join(dir, "dsset"), strings.Replace(s.ksk.ToDS(dns.SHA256).String(), "\t1\t", "\t", 1)+"\n")
	otherDS := strings.SplitN(newSigningKey(s.apex, 257).ToDS(dns.SHA256).String(), "\t", 5)[4]

	extra := s.sign(10, intactLines...) // a signature of a retired key, and a second NSEC3 chain
	id := rrsetID{s.name("a"), dns.TypeA}
	extra.resign(id.owner, id.t, func(in *signatureInput) { in.KeyTag++ })
	extra.sigs[id] = append(extra.sigs[id], good.sigs[id]...)
	s.nsec3 = true
	twoChains := s.sign(10, intactLines...)
	s.salt = "ab"
	twoChains.copyRRset(s.sign(10, intactLines...), rrsetID{s.hashed("a"), dns.TypeNSEC3})

	for _, tt := range []struct {
		name, stdin string
		args        []string
		status      int
		want        string
	}{
		{
			"file", "",
			[]string{"--file", file},
			0, "OK zone=signed.test. serial=10 signatures=16 expires=" + s.expiration.UTC().Format(time.RFC3339),
		},
		{"output of dig", good.text() + good.records()[0].String() + "\n", []string{"--file", "-"}, 0, "OK zone=signed.test."},
		{
			"explanation", bad.text(),
			[]string{"signed.test", "--file", "-"},
			1, fmt.Sprintf("error: spoiled.signed.test. A has an invalid signature from key %d\n   Resolvers reject", s.zsk.KeyTag()),
		},
		{"transfer", "", []string{"signed.test", "--from-primary", server.addr}, 1, "signed.test. has DNSSEC errors at serial 11"},
		{"DS from a server", "", []string{"--file", file, "--ds", server.addr, "--strict"}, 0, "OK"},
		{"DS from a file", "", []string{"--file", file, "--ds", dsset, "--strict"}, 0, "OK"},
		{"wrong DS", "", []string{"--file", file, "--ds", otherDS}, 1, "matches the DS in the parent zone"},
		{
			"no DS", newExternalSigner("other.test.").sign(1).text(),
			[]string{"--file", "-", "--ds", server.addr},
			0, "warning: other.test. has no usable DS",
		},
		{"invalid DS", "", []string{"--file", file, "--ds", "missing"}, 2, "--ds"},
		{"warning", extra.text(), []string{"--file", "-"}, 0, "next to a valid one"},
		{"strict", extra.text(), []string{"--file", "-", "--strict"}, 1, "has DNSSEC warnings"},
		{
			"wrong ZONEMD", s.sign(10, "@ ZONEMD 10 1 1 "+strings.Repeat("00", 48)).text(),
			[]string{"--file", "-"},
			1, "does not match its ZONEMD record",
		},
		{
			"unknown ZONEMD", s.sign(10, "@ ZONEMD 10 1 240 "+strings.Repeat("00", 48)).text(),
			[]string{"--file", "-"},
			0, "was not verified",
		},
		{"two chains", twoChains.text(), []string{"--file", "-", "--strict"}, 0, "OK"},
		{"validity", "", []string{"--file", file, "--min-validity", "720h"}, 1, "expires too soon"},
		{"unsigned", ZoneText, []string{"--file", "-"}, 1, "is not signed"},
		{"other zone", "", []string{"other.test", "--file", file}, 1, "not inside other.test."},
		{"empty", "", []string{"--file", "-"}, 1, "SOA"},
		{"invalid key", "", []string{"signed.test", "--from-primary", server.addr, "--key-file", file}, 1, "invalid TSIG key"},
		{"two sources", "", []string{"--file", file, "--from-primary", server.addr}, 2, "exclude each other"},
	} {
		out, err := RunProgram(t, nil, tt.stdin, Binary, append([]string{"dnssec", "check"}, tt.args...)...)
		status := 0
		if exit := new(exec.ExitError); errors.As(err, &exit) {
			status = exit.ExitCode()
		}
		if status != tt.status || !strings.Contains(out, tt.want) {
			t.Errorf("%s: %v; want status %d and %q in:\n%s", tt.name, err, tt.status, tt.want, out)
		}
	}

	out, _ := RunProgram(t, nil, bad.text(), Binary, "dnssec", "check", "--file", "-")
	CheckShownOutput(t, "dnssec check", out)
	out, _ = RunProgram(t, nil, bad.text(), Binary, "dnssec", "check", "--file", "-", "--json")
	var report struct {
		Errors   int
		Problems []string
		Findings []struct{ Severity, Kind, Name, Type, Explanation string }
	}
	Must(t, json.NewDecoder(strings.NewReader(out)).Decode(&report))
	f := report.Findings
	if report.Errors != 1 || len(report.Problems) != 1 || len(f) != 1 || f[0].Severity != "error" ||
		f[0].Kind != "signature" || f[0].Name != "spoiled.signed.test." || f[0].Type != "A" || f[0].Explanation == "" {
		t.Errorf("unexpected JSON: %s", out)
	}

	c := StartCluster(t, 1, nil)
	SkipIfSigned(t, "another server signs the zone")
	Run(t, c, "zone", "load", "signed.test="+file)
	requireTexts(t, Run(t, c, "dnssec", "check", "signed.test", "--ds", dsset), "OK zone=signed.test. serial=10")
	if out, err := c.Run("dnssec", "check", "signed.test", "--ds", otherDS, "-c", c.Config); err == nil ||
		!strings.Contains(out, "matches the DS") {
		t.Errorf("served zone with a wrong DS: %v\n%s", err, out)
	}
}
