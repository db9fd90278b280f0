package main

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/monitor"
)

// judgeRounds judges a round of the healthy nodes a and b every 10 s for 200 s, after change has
// edited it. It returns the time of the first violation in seconds and its text, or -1.
func judgeRounds(excuses []excuse, change func(second int, a, b *sample)) (int, string) {
	o := oracle{excuses: excuses}
	for second := 0; second <= 200; second += 10 {
		r := round{at: time.Duration(second) * time.Second, acknowledged: uint32(100 + second)}
		for _, id := range []string{"a", "b"} {
			r.samples = append(r.samples, sample{node: id, asked: true, answered: true, serial: r.acknowledged})
		}
		change(second, &r.samples[0], &r.samples[1])
		if v := o.judge(r); len(v.violations) > 0 {
			return second, v.violations[0]
		}
	}
	return -1, ""
}

// list adds a problem to the lists of samples if cond is true.
func list(cond bool, code, node string, samples ...*sample) {
	for _, s := range samples {
		if cond {
			s.problems = append(s.problems, monitor.Problem{Code: code, Node: node})
		}
	}
}

func TestSymptomsMustBeReported(t *testing.T) {
	stuck := func(code, node string, when func(second int) bool) func(int, *sample, *sample) {
		return func(second int, a, b *sample) {
			b.serial = 99
			list(when(second), code, node, a, b)
		}
	}

	always := func(int) bool { return true }
	tests := []struct {
		rule   string
		change func(second int, a, b *sample)
		want   int
	}{
		{rule: "healthy", change: func(int, *sample, *sample) {}, want: -1},
		{rule: "never reported", change: stuck("", "", func(int) bool { return false }), want: 60},
		{rule: "reported just in time", change: stuck("node_stuck", "b", func(s int) bool { return s >= 60 }), want: -1},
		{rule: "reported too late", change: stuck("node_stuck", "b", func(s int) bool { return s >= 70 }), want: 60},
		{rule: "the report ends too early", change: stuck("node_stuck", "b", func(s int) bool { return s < 100 }), want: 110},
		{rule: "one round lacks the report", change: stuck("node_stuck", "b", func(s int) bool { return s != 100 }), want: -1},
		{rule: "another node is named", change: stuck("node_stuck", "a", always), want: 60},
		{rule: "something else is reported", change: stuck("even_voters", "b", always), want: 60},
		{
			rule:   "only the node itself reports it",
			change: func(_ int, _, b *sample) { b.serial = 99; list(true, "node_stuck", "b", b) },
			want:   60,
		},
		{
			rule: "a stopped node",
			change: func(_ int, a, b *sample) {
				a.asked = false
				b.serial = 99
				list(true, "node_stuck", "b", b)
			},
			want: -1,
		},
		{rule: "always a little behind", change: func(_ int, _, b *sample) { b.serial -= 5 }, want: -1},
		{rule: "too slow to catch up", change: func(s int, _, b *sample) { b.serial = uint32(100 + s/10) }, want: 70},
		{rule: "without the zone", change: func(_ int, _, b *sample) { b.serial = 0 }, want: 60},
		{
			rule: "no response is no old data",
			change: func(_ int, _, b *sample) {
				b.answered = false
				b.serial = 0
			},
			want: -1,
		},
		{rule: "changes always fail", change: func(_ int, _, b *sample) { b.symptoms = []symptom{failsChanges} }, want: 60},
		{
			rule: "a change succeeds now and then",
			change: func(s int, _, b *sample) {
				if s%60 != 0 {
					b.symptoms = []symptom{failsChanges}
				}
			},
			want: -1,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got, text := judgeRounds([]excuse{{codes: commonProblems, ended: never}}, tt.change)

			assert.Equal(t, tt.want, got)
			if got >= 0 {
				assert.Contains(t, text, "does not report that node b")
			}
		})
	}
}

func TestProblemsMustHaveAFault(t *testing.T) {
	fault := func(node, code string, ended time.Duration) []excuse {
		return []excuse{{node: node, codes: []string{code}, ended: ended}}
	}
	for _, tt := range []struct {
		rule     string
		excuses  []excuse
		code     string // listed for node b
		last     int    // up to this second
		want     int
		wantText string
	}{
		{"without a fault", nil, "disk_full", 200, 20, "without a fault"},
		{"briefly without a fault", nil, "no_leader", 10, -1, ""},
		{"during its fault", fault("b", "disk_full", never), "disk_full", 200, -1, ""},
		{"during a fault of any node", fault("", "disk_full", never), "disk_full", 200, -1, ""},
		{"during a fault of another node", fault("a", "disk_full", never), "disk_full", 200, 20, "without a fault"},
		{"during another fault", fault("b", "disk_slow", never), "disk_full", 200, 20, "without a fault"},
		{"gone in time", fault("b", "disk_full", 40*time.Second), "disk_full", 90, -1, ""},
		{"gone too late", fault("b", "disk_full", 40*time.Second), "disk_full", 100, 100, "still reports"},
		{"two faults", append(fault("", "no_leader", time.Minute), fault("", "no_leader", 0)...), "no_leader", 200, 120, "still"},
		{"a notice of damage stays", fault("b", "file_quarantined", 0), "file_quarantined", 200, -1, ""},
		{"a notice without damage", nil, "file_quarantined", 200, 20, "without a fault"},
	} {
		got, text := judgeRounds(tt.excuses, func(second int, s, _ *sample) { list(second <= tt.last, tt.code, "b", s) })
		assert.Equal(t, tt.want, got, tt.rule)
		assert.Contains(t, text, tt.wantText, tt.rule)
	}
}

func TestProblemDescribesSymptomOfNode(t *testing.T) {
	for _, tt := range []struct {
		code, node string
		symptom    symptom // of node b
		want       bool
	}{
		{"node_unreachable", "b", wrongRecord, true},
		{"node_unreachable", "a", failsChanges, false},
		{"no_quorum", "", failsChanges, true},
		{"no_quorum", "", badSignature, false},
		{"no_leader", "a", lacksChange, false},
		{"leader_stuck", "a", failsChanges, true},
		{"leader_stuck", "a", lacksChange, false},
		{"forwarding_failed", "b", failsChanges, true},
		{"forwarding_failed", "b", lacksChange, false},
		{"signatures_expiring", "", badSignature, true},
		{"node_diverged", "b", wrongRecord, true},
		{"node_diverged", "b", holdsLost, false},
	} {
		got := describes(monitor.Problem{Code: tt.code, Node: tt.node}, "b", tt.symptom)
		assert.Equal(t, tt.want, got, "%+v: describes = %t, want %t", tt, got, tt.want)
	}
}

func TestOracleUsesExistingCodes(t *testing.T) {
	codes := slices.Concat(commonProblems, damageProblems, permanentNotices)
	for _, list := range descriptions {
		codes = append(codes, list...)
	}
	for _, code := range codes {
		_, ok := monitor.Codes()[code]
		assert.True(t, ok, "there is no problem %s", code)
	}
}

func TestCheckQuietAnswer(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		address string
		now     int64
		want    []symptom
	}{
		{"correct", quietAddress, 1500, nil},
		{"expired", quietAddress, 2001, []symptom{badSignature}},
		{"not yet valid", quietAddress, 999, []symptom{badSignature}},
		{"another address", "2001:db8::1", 1500, []symptom{wrongRecord}},
	} {
		answer := []dns.RR{&dns.AAAA{AAAA: net.ParseIP(tt.address)}, &dns.RRSIG{Inception: 1000, Expiration: 2000}}
		got := checkQuietAnswer(answer, time.Unix(tt.now, 0))
		assert.True(t, slices.Equal(got, tt.want), "%s: got %q, want %q", tt.rule, got, tt.want)
	}
}
