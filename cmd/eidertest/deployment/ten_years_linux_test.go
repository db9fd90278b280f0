package deployment_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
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

var threeHosts = []string{ns1, ns2, ns3}

// timeStep moves all clocks to a month after the set-up.
type timeStep struct {
	month int
	off   []string // hosts that are stopped during the step
}

func TestLongTenYearsAtOnce(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	runWithoutMaintenance(t, []timeStep{{96, threeHosts[:1]}, {120, threeHosts}})
}

func TestMeasureTenYearsByMonth(t *testing.T) {
	eidertest.Measurement(t)
	var steps []timeStep
	for month := 1; month <= 120; month++ {
		step := timeStep{month: month}
		switch {
		case month == 49:
			month += 23
			step = timeStep{month, threeHosts}
		case month%12 == 1:
			step.off = threeHosts
		case month%2 == 0:
			step.off = threeHosts[month%3:][:1]
		}
		steps = append(steps, step)
	}
	runWithoutMaintenance(t, steps)
}

// runWithoutMaintenance checks after each step that changes work, Unbound validates, backups are
// current and health is OK.
func runWithoutMaintenance(t *testing.T, steps []timeStep) {
	if runtime.GOARCH != "amd64" {
		t.Skip("shifts the clock of amd64 binaries only")
	}
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	h := setUpCluster(t)
	if h == nil {
		return
	}

	anchor := h.signZone()
	patch := newClockPatch(t)
	start := time.Now()
	for i, step := range steps {
		offset := start.AddDate(0, step.month, 0).Sub(start)
		h.stepClocks(patch, offset, step.off)
		name := fmt.Sprintf("month%d.example.org.", step.month)
		h.waitOutput("ssh "+threeHosts[i%3]+" eider record set "+name+" A 192.0.2.10 && echo accepted", "accepted")
		for _, host := range threeHosts {
			h.waitOutput("ssh "+host+" eider cluster health", "OK: no problems")
			h.waitBackup(host, start.Add(offset))
		}

		isValid := t.Run(name, func(t *testing.T) {
			server := h.node(threeHosts[(i+1)%3])
			WaitData(t, server, name, dns.TypeA, "192.0.2.10")
			date := "val-override-date: " + time.Now().Add(offset).UTC().Format("20060102150405")
			resolver := StartResolverWith(t, unbound, anchor, date, [2]string{"example.org", server.Query})
			wantValidated(t, resolver, name, "www.example.org.", "missing.example.org.")
		})
		if !isValid {
			return
		}
	}
}

// signZone creates example.org, confirms its DS record and returns its DNSKEY record.
func (h *installedHosts) signZone() (anchor string) {
	h.t.Helper()
	out := h.run("ssh ns1 eider zone create example.org --ns ns1.example.org="+ns1,
		"ssh ns1 eider record add www.example.org A 192.0.2.10",
		"ssh ns1 eider zone set example.org dnssec=on", "ssh ns1 eider dnssec ds example.org")
	tag := regexp.MustCompile(`IN DS (\d+)`).FindStringSubmatch(out)[1]
	h.run("ssh ns1 eider dnssec ds-seen example.org " + tag + "")
	return regexp.MustCompile(`(?m)^example.org. IN DNSKEY .*`).FindString(out)
}

func (h *installedHosts) stepClocks(patch clockPatch, offset time.Duration, off []string) {
	var running []string
	for _, host := range threeHosts {
		root := filepath.Join("/run/machines", host, "root")
		patch.writeBinary(filepath.Join(root, "usr/bin/eider"), offset)
		if slices.Contains(off, host) {
			h.run("ssh " + host + " systemctl disable --now eider")
			continue
		}
		pid, err := os.ReadFile(filepath.Join(root, "run/eider.pid"))
		require.NoError(h.t, err)
		running = append(running, strings.TrimSpace(string(pid)))
	}
	for _, pid := range running {
		h.run("kill -STOP " + pid)
		patch.step(pid, offset)
		h.run("kill -CONT " + pid)
	}
	for _, host := range off {
		h.run("ssh " + host + " systemctl start eider")
	}
}

// waitBackup waits until a host has a backup that is later than since, and has deleted the old ones.
func (h *installedHosts) waitBackup(host string, since time.Time) {
	h.t.Helper()
	const kept = 7
	testenv.Until(h.t, "a current backup at "+host, func() bool {
		files, _ := filepath.Glob(filepath.Join("/run/machines", host, "root/var/backups/eider/*.backup"))
		return len(files) <= kept && slices.ContainsFunc(files, func(file string) bool {
			return file[strings.LastIndex(file, "-")+1:] >= since.UTC().Format("20060102T150405Z")
		})
	})
}

func wantValidated(t *testing.T, resolver string, names ...string) {
	t.Helper()
	for _, name := range names {
		query := new(dns.Msg).SetQuestion(name, dns.TypeA).SetEdns0(1232, true)
		r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(query, resolver)
		require.NoError(t, err, "Unbound does not validate %s", name)
		assert.True(t, r.AuthenticatedData, "Unbound does not validate %s", name)
	}
}
