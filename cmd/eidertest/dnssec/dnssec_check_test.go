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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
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
	id := rrsetID{owner: s.name("a"), t: dns.TypeA}
	extra.resign(id.owner, id.t, func(in *signatureInput) { in.KeyTag++ })
	extra.sigs[id] = append(extra.sigs[id], good.sigs[id]...)
	s.nsec3 = true
	twoChains := s.sign(10, intactLines...)
	s.salt = "ab"
	twoChains.copyRRset(s.sign(10, intactLines...), rrsetID{owner: s.hashed("a"), t: dns.TypeNSEC3})

	tests := []struct {
		name, stdin string
		args        []string
		status      int
		want        string
	}{
		{
			name:   "file",
			args:   []string{"--file", file},
			status: 0,
			want:   "OK zone=signed.test. serial=10 signatures=16 expires=" + s.expiration.UTC().Format(time.RFC3339),
		},
		{
			name:   "output of dig",
			stdin:  good.text() + good.records()[0].String() + "\n",
			args:   []string{"--file", "-"},
			status: 0,
			want:   "OK zone=signed.test.",
		},
		{
			name:   "explanation",
			stdin:  bad.text(),
			args:   []string{"signed.test", "--file", "-"},
			status: 1,
			want:   fmt.Sprintf("error: spoiled.signed.test. A has an invalid signature from key %d\n   Resolvers reject", s.zsk.KeyTag()),
		},
		{
			name:   "transfer",
			args:   []string{"signed.test", "--from-primary", server.addr},
			status: 1,
			want:   "signed.test. has DNSSEC errors at serial 11",
		},
		{name: "DS from a server", args: []string{"--file", file, "--ds", server.addr, "--strict"}, status: 0, want: "OK"},
		{name: "DS from a file", args: []string{"--file", file, "--ds", dsset, "--strict"}, status: 0, want: "OK"},
		{
			name:   "wrong DS",
			args:   []string{"--file", file, "--ds", otherDS},
			status: 1,
			want:   "matches the DS in the parent zone",
		},
		{
			name:   "no DS",
			stdin:  newExternalSigner("other.test.").sign(1).text(),
			args:   []string{"--file", "-", "--ds", server.addr},
			status: 0,
			want:   "warning: other.test. has no usable DS",
		},
		{name: "invalid DS", args: []string{"--file", file, "--ds", "missing"}, status: 2, want: "--ds"},
		{name: "warning", stdin: extra.text(), args: []string{"--file", "-"}, status: 0, want: "next to a valid one"},
		{name: "strict", stdin: extra.text(), args: []string{"--file", "-", "--strict"}, status: 1, want: "has DNSSEC warnings"},
		{
			name:   "wrong ZONEMD",
			stdin:  s.sign(10, "@ ZONEMD 10 1 1 "+strings.Repeat("00", 48)).text(),
			args:   []string{"--file", "-"},
			status: 1,
			want:   "does not match its ZONEMD record",
		},
		{
			name:   "unknown ZONEMD",
			stdin:  s.sign(10, "@ ZONEMD 10 1 240 "+strings.Repeat("00", 48)).text(),
			args:   []string{"--file", "-"},
			status: 0,
			want:   "was not verified",
		},
		{name: "two chains", stdin: twoChains.text(), args: []string{"--file", "-", "--strict"}, status: 0, want: "OK"},
		{name: "validity", args: []string{"--file", file, "--min-validity", "720h"}, status: 1, want: "expires too soon"},
		{name: "unsigned", stdin: ZoneText, args: []string{"--file", "-"}, status: 1, want: "is not signed"},
		{name: "other zone", args: []string{"other.test", "--file", file}, status: 1, want: "not inside other.test."},
		{name: "empty", args: []string{"--file", "-"}, status: 1, want: "SOA"},
		{
			name:   "invalid key",
			args:   []string{"signed.test", "--from-primary", server.addr, "--key-file", file},
			status: 1,
			want:   "invalid TSIG key",
		},
		{
			name:   "two sources",
			args:   []string{"--file", file, "--from-primary", server.addr},
			status: 2,
			want:   "exclude each other",
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			out, err := RunProgram(t, nil, tt.stdin, Binary, append([]string{"dnssec", "check"}, tt.args...)...)
			status := 0
			if exit, ok := errors.AsType[*exec.ExitError](err); ok {
				status = exit.ExitCode()
			}
			assert.Equal(t, tt.status, status, "%v\n%s", err, out)
			assert.Contains(t, out, tt.want)
		})
	}

	out, _ := RunProgram(t, nil, bad.text(), Binary, "dnssec", "check", "--file", "-")
	CheckShownOutput(t, "dnssec check", out)

	t.Run("JSON", func(t *testing.T) {
		out, _ := RunProgram(t, nil, bad.text(), Binary, "dnssec", "check", "--file", "-", "--json")
		var report struct {
			Errors   int
			Problems []string
			Findings []struct{ Severity, Kind, Name, Type, Explanation string }
		}

		require.NoError(t, json.NewDecoder(strings.NewReader(out)).Decode(&report))
		assert.Equal(t, 1, report.Errors, out)
		assert.Len(t, report.Problems, 1)
		require.Len(t, report.Findings, 1)
		finding := report.Findings[0]
		assert.Equal(t, "error", finding.Severity)
		assert.Equal(t, "signature", finding.Kind)
		assert.Equal(t, "spoiled.signed.test.", finding.Name)
		assert.Equal(t, "A", finding.Type)
		assert.NotEmpty(t, finding.Explanation)
	})

	c := StartCluster(t, 1, nil)
	SkipIfSigned(t, "another server signs the zone")
	Run(t, c, "zone", "load", "signed.test="+file)
	requireTexts(t, Run(t, c, "dnssec", "check", "signed.test", "--ds", dsset), "OK zone=signed.test. serial=10")
	out, err := c.Run("dnssec", "check", "signed.test", "--ds", otherDS, "-c", c.Config)
	require.Error(t, err, "served zone with a wrong DS: %s", out)
	assert.Contains(t, out, "matches the DS")
}
