package api_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

var sharedZoneDuration = flag.Duration("shared-zone", time.Minute, "duration of TestMeasureLeaseEndsInSharedZone")

// Two external-dns instances, Kea, lego, a git job, a user and clients with leases write to one zone
// while leaders are killed. No system changes a record of another one, no lease ends early, and no
// stale record remains. Programs that are not installed are replaced by clients that send the same
// messages.
func TestSystemsShareZone(t *testing.T) {
	t.Parallel()
	runSharedZone(t, sharedZonePace{total: 6 * time.Second, kill: 2 * time.Second, step: 500 * time.Millisecond, lease: 2})
}

// In a longer run, leases end at all nodes within a second of each other.
func TestMeasureLeaseEndsInSharedZone(t *testing.T) {
	eidertest.Measurement(t)
	s := runSharedZone(t, sharedZonePace{total: *sharedZoneDuration, kill: time.Minute, step: 10 * time.Second, lease: 6})
	for _, end := range s.leaseEnds {
		assert.LessOrEqual(t, end.minSpread, time.Second, "%s: one node served it %v after another had removed it", end.name, end.minSpread)
	}
}

type sharedZonePace struct {
	total time.Duration
	kill  time.Duration // interval between kills of the leader
	step  time.Duration // average pause of a system
	lease uint32        // seconds
}

// sharedZone is the state of one run.
type sharedZone struct {
	t       *testing.T
	cluster *eidertest.Cluster
	pace    sharedZonePace
	systems []*zoneSystem
	// epochs counts the kills and recoveries of each node. It is even while the node is up to date.
	epochs [3]atomic.Int64

	mu        sync.Mutex
	grants    map[string][]leaseGrant // by name
	leaseEnds []leaseEnd
}

// zoneSystem is a program that writes to the zone. Its addresses are in 10.network.0.0/16, which
// identifies its records without relying on their owners.
type zoneSystem struct {
	owner   string
	network int
	// step moves the system to a random state, and finish to the one with the records in final.
	step, finish func(node *eidertest.Node) error
	final        []string // in the format of recordKey

	steps, failures int
}

func (z *zoneSystem) address(host int) string {
	return fmt.Sprintf("10.%d.%d.%d", z.network, host/256%256, host%256)
}

const reverseZone = "10.in-addr.arpa."

func runSharedZone(t *testing.T, pace sharedZonePace) *sharedZone {
	SkipIfSigned(t, "it compares all records of the zone")
	s := &sharedZone{t: t, pace: pace, grants: map[string][]leaseGrant{}}
	s.startCluster()
	initial := s.records(s.cluster.Nodes[0], "zone.test.")
	s.systems = []*zoneSystem{s.externalDNS(1), s.externalDNS(2), s.kea(3), s.lego(4), s.gitJob(5), s.user(6)}
	leased := &zoneSystem{owner: "key:lease", network: 7}

	ctx, cancel := context.WithTimeout(t.Context(), pace.total)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, system := range s.systems {
		running.Go(func() { s.runSystem(ctx, system) })
	}
	var hosts atomic.Int64
	for range 4 {
		running.Go(func() {
			for ctx.Err() == nil {
				host := int(hosts.Add(1))
				s.holdLease(fmt.Sprintf("lease%d.zone.test.", host), leased.address(host), host%4)
			}
		})
	}
	kills := s.killLeaders(ctx)
	running.Wait()

	s.requireFinalRecords(initial)
	RequireSameStores(t, s.cluster)
	s.checkHistory(initial, append(s.systems, leased))
	t.Logf("%v, %d leaders killed", pace.total, kills)
	s.logLeaseEnds()
	return s
}

func (s *sharedZone) startCluster() {
	t := s.t
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key", "limits": map[string]any{"update_lease_min": "1s"}})
	s.cluster = c
	file := filepath.Join(c.Dir, "reverse.zone")
	require.NoError(t, os.WriteFile(file,
		[]byte(reverseZone+" 60 SOA ns1.zone.test. hostmaster.zone.test. 1 3600 900 1209600 60\n"+reverseZone+" 60 NS ns1.zone.test.\n"),
		0o644))
	commands := []string{
		"key init-secret",
		"zone set zone.test journal=count:100000,bytes:67108864",
		"zone load " + file,
		"zone set " + reverseZone + " reverse=auto",
		"key add observer --secret " + UpdateSecret,
		"acl add --zone zone.test --key observer --allow transfer",
		"acl add --zone " + reverseZone + " --key observer --allow transfer",
	}
	for _, key := range []string{"k8s1", "k8s2", "kea", "lego", "lease"} {
		commands = append(commands, "key add "+key+" --secret "+UpdateSecret,
			"acl add --zone zone.test --allow update,transfer --own --key "+key)
	}
	for _, command := range commands {
		Run(t, c, strings.Fields(command)...)
	}
	RequireSameStores(t, c)
}

func (s *sharedZone) anyNode() *eidertest.Node { return s.cluster.Nodes[rand.N(len(s.cluster.Nodes))] }

// runSystem repeats the steps of a system. They fail if their node is down, or if all their changes
// conflict.
func (s *sharedZone) runSystem(ctx context.Context, system *zoneSystem) {
	for Pause(ctx, rand.N(2*s.pace.step)) {
		system.steps++
		if err := system.step(s.anyNode()); err != nil {
			system.failures++
			s.t.Logf("%s %s: %s", time.Now().Format(time.TimeOnly), system.owner, Tail(strings.TrimSpace(err.Error()), 200))
		}
	}
}

// killLeaders kills the leader at regular intervals, and restarts it after the election.
func (s *sharedZone) killLeaders(ctx context.Context) (kills int) {
	for next := time.Now().Add(s.pace.kill / 2); Pause(ctx, time.Until(next)); next = next.Add(s.pace.kill) {
		i := LeaderIndex(s.t, s.cluster)
		node := s.cluster.Nodes[i]
		s.epochs[i].Add(1)
		node.Kill()
		kills++
		LeaderIndex(s.t, s.cluster)
		Pause(ctx, s.pace.kill/12)
		require.NoError(s.t, node.Start())

		testenv.Until(s.t, "the killed node has caught up", func() bool {
			var own, leader NodeStatus
			return s.cluster.Nodes[LeaderIndex(s.t, s.cluster)].Get("/v1/status", &leader) == nil &&
				node.Get("/v1/status", &own) == nil && own.Leader != "" && own.Applied >= leader.Applied &&
				node.Data("zone.test.", dns.TypeSOA) != nil
		})

		s.epochs[i].Add(1)
	}

	return kills
}

// recordKey identifies a record. Only addresses and PTR records include their data.
func recordKey(name, rrtype, rdata string) string {
	if rrtype != "A" && rrtype != "PTR" {
		return name + " " + rrtype
	}
	return name + " " + rrtype + " " + rdata
}

func rdataOf(rr dns.RR) string { return strings.TrimPrefix(rr.String(), rr.Header().String()) }

// transferWithKey returns the records of a zone that a key receives, without SOA and NS records.
func transferWithKey(node *eidertest.Node, apex, key string) (records []dns.RR, err error) {
	m := new(dns.Msg).SetAxfr(apex).SetTsig(key+".", dns.HmacSHA256, 300, time.Now().Unix())
	transfer := dns.Transfer{TsigSecret: map[string]string{key + ".": UpdateSecret}, ReadTimeout: eidertest.Patience}
	parts, err := transfer.In(m, node.Query)
	if err != nil {
		return nil, err
	}
	for part := range parts {
		records = append(records, part.RR...)
		err = part.Error
	}
	return slices.DeleteFunc(records, func(rr dns.RR) bool {
		return rr.Header().Rrtype == dns.TypeSOA || rr.Header().Rrtype == dns.TypeNS
	}), err
}

// records returns the sorted keys of all records of a zone.
func (s *sharedZone) records(node *eidertest.Node, apex string) (keys []string) {
	var records []dns.RR
	testenv.Until(s.t, "a transfer of "+apex, func() bool {
		var err error
		records, err = transferWithKey(node, apex, "observer")
		return err == nil
	})
	for _, rr := range records {
		keys = append(keys, recordKey(rr.Header().Name, dns.TypeToString[rr.Header().Rrtype], rdataOf(rr)))
	}
	slices.Sort(keys)
	return keys
}

// requireFinalRecords lets all systems finish. Every node must then serve exactly their final and
// the initial records, and one PTR record for each address of the systems.
func (s *sharedZone) requireFinalRecords(initial []string) {
	want := map[string][]string{"zone.test.": slices.Clone(initial), reverseZone: nil}
	for _, system := range s.systems {
		want["zone.test."] = append(want["zone.test."], system.final...)
		for _, key := range system.final {
			if name, address, ok := strings.Cut(key, " A "); ok {
				reverse, err := dns.ReverseAddr(address)
				require.NoError(s.t, err)
				want[reverseZone] = append(want[reverseZone], recordKey(reverse, "PTR", name))
			}
		}
	}

	var problem string
	matches := func() bool {
		for apex, keys := range want {
			slices.Sort(keys)
			for _, node := range s.cluster.Nodes {
				if got := s.records(node, apex); !slices.Equal(got, keys) {
					problem = fmt.Sprintf("node %s has\n%s\nwant\n%s", node.ID, strings.Join(got, "\n"), strings.Join(keys, "\n"))
					return false
				}
			}
		}

		return true
	}

	// A second round is needed if a system wants a name that another one gives up later.
	err := eidertest.Until("the final records", func() bool {
		for _, system := range s.systems {
			if err := system.finish(s.cluster.Nodes[0]); err != nil {
				problem = fmt.Sprintf("%s: %v", system.owner, err)
				return false
			}
		}

		for range 10 {
			if matches() {
				return true
			}
			Pause(s.t.Context(), 100*time.Millisecond)
		}
		return false
	})
	assert.NoError(s.t, err, "the last difference was: %s", problem)
}
