package chart

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/nameserver/access"
)

func assertError(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" {
		assert.NoError(t, err)
	} else {
		assert.ErrorContains(t, err, want)
	}
}

func TestOnlyANewReleaseGetsACA(t *testing.T) {
	for _, tt := range []struct {
		name, supplied, claims, secrets string
		wantSecrets, wantError          string
	}{
		{name: "a new release", wantSecrets: "eider-ca eider-nodes"},
		{name: "volumes of others", claims: "data-eider-test-0 data-eider-01 eider-0", wantSecrets: "eider-ca eider-nodes"},
		{name: "a supplied Secret", supplied: "own"},
		{name: "a restored Secret without its CA", secrets: "eider-nodes", wantSecrets: "eider-nodes"},
		{name: "volumes with their Secret", claims: "data-eider-0", secrets: "eider-nodes", wantSecrets: "eider-nodes"},
		{name: "a volume without its Secret", claims: "data-eider-2", wantError: "the Secret eider-nodes is missing"},
		{name: "only a former CA", secrets: "eider-ca", wantSecrets: "eider-ca", wantError: "kubectl -n dns delete secret eider-ca"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kubernetes := &fakeKubernetes{claims: strings.Fields(tt.claims)}
			p := newPreparer(t, 3, kubernetes, nil)
			p.SuppliedSecret = tt.supplied
			for name := range strings.FieldsSeq(tt.secrets) {
				kubernetes.secrets[name] = nil
			}

			assertError(t, p.Run(t.Context()), tt.wantError)
			assert.Equal(t, tt.wantSecrets, strings.Join(slices.Sorted(maps.Keys(kubernetes.secrets)), " "))
		})
	}
}

func TestGeneratedSecretsAreUsable(t *testing.T) {
	kubernetes := &fakeKubernetes{}
	p := newPreparer(t, 11, kubernetes, nil)
	p.KeySecrets = []string{"eider-key-a", "eider-key-b"}
	p.Syncs = true
	require.NoError(t, p.Run(t.Context()))

	assert.NotContains(t, kubernetes.secrets["eider-nodes"], "ca.key", "the pods get the key of the CA")
	assert.Regexp(t, `^[A-Za-z0-9+/]{43}=$`, string(kubernetes.secrets["eider-key-a"]["secret"]))
	assert.NotEqual(t, kubernetes.secrets["eider-key-a"], kubernetes.secrets["eider-key-b"])

	writeFiles(t, p.TLSDir, kubernetes.secrets["eider-nodes"])
	writeFiles(t, p.TLSDir, kubernetes.secrets["eider-ca"])
	require.NoError(t, access.CheckSecret(filepath.Join(p.TLSDir, "secret.key")))
	ca, err := pki.LoadCA(filepath.Join(p.TLSDir, "ca.pem"), filepath.Join(p.TLSDir, "ca.key"))
	require.NoError(t, err)

	operator, err := OperatorClient(p.TLSDir).Config()
	require.NoError(t, err)
	assert.WithinDuration(t, ca.Cert.NotAfter, operator.Certificates[0].Leaf.NotAfter, leaderTimeout)
	assert.NoError(t, p.Run(t.Context()), "the next Job misses a certificate")
}

func TestMissingCertificateStopsTheUpgrade(t *testing.T) {
	for _, tt := range []struct {
		name, missing string
		replicas      int
		syncs         bool
		wantError     string
	}{
		{name: "of a new pod", missing: "node-eider-4.pem", replicas: 5, wantError: "no certificate for the pod eider-4"},
		{name: "of a pod that is not wanted", missing: "node-eider-4.pem", replicas: 3},
		{name: "for a sync", missing: "operator-chart.key", replicas: 3, syncs: true, wantError: "eider certificate operator chart"},
		{name: "for fewer pods", missing: "operator-chart.pem", replicas: 1, wantError: "create secret generic own"},
		{name: "that no Job needs", missing: "operator-chart.pem", replicas: 5},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newRunningPreparer(t, tt.replicas, &fakeKubernetes{replicas: 3}, nil)
			p.Syncs = tt.syncs
			require.NoError(t, os.Remove(filepath.Join(p.TLSDir, tt.missing)))

			assertError(t, p.Run(t.Context()), tt.wantError)
		})
	}
}

func TestFewerReplicasRemoveTheHighestNodesFirst(t *testing.T) {
	const five = "eider-0 eider-1 eider-2 eider-3 eider-4"
	for _, tt := range []struct {
		name                   string
		from, to               int
		members                string
		cluster                fakeCluster
		wantRemoved, wantError string
	}{
		{name: "five to one", from: 5, to: 1, members: five, wantRemoved: "eider-4 eider-3 eider-2 eider-1"},
		{
			name: "running nodes leave", from: 5, to: 3, members: five,
			cluster:     fakeCluster{responders: map[string]string{"eider-3": "eider-3", "eider-4": "eider-0"}},
			wantRemoved: "eider-4 eider-3(left)",
		},
		{name: "a repetition", from: 5, to: 3, members: "eider-0 eider-1 eider-2 eider-3", wantRemoved: "eider-3"},
		{name: "numbers, not text", from: 11, to: 9, members: "eider-0 eider-10 eider-9", wantRemoved: "eider-10 eider-9"},
		{name: "voters without a pod", from: 3, to: 1, members: five, wantRemoved: "eider-4 eider-3 eider-2 eider-1"},
		{name: "the repair of such voters", from: 3, to: 3, members: five, wantRemoved: "eider-4 eider-3"},
		{name: "which no other upgrade needs", from: 3, to: 3, members: five, cluster: fakeCluster{hasNoLeader: true}},
		{name: "after a recovery", from: 3, to: 1, members: "eider-0", cluster: fakeCluster{expected: []string{"eider-1"}}},
		{name: "nodes outside Kubernetes stay", from: 3, to: 1, members: "eider-0 eider-1 ns-2 7", wantRemoved: "eider-1"},
		{name: "a lost response", from: 5, to: 3, members: five, cluster: fakeCluster{failsLate: true}, wantRemoved: "eider-4 eider-3"},
		{name: "a refusal", from: 5, to: 3, members: five, cluster: fakeCluster{refuses: "eider-4"}, wantError: "no majority would remain"},
		{name: "no quorum", from: 5, to: 3, members: five, cluster: fakeCluster{hasNoLeader: true}, wantError: "no leader"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kubernetes := &fakeKubernetes{replicas: tt.from, claims: []string{"data-eider-0", "data-eider-4"}}
			tt.cluster.members = strings.Fields(tt.members)

			assertError(t, newRunningPreparer(t, tt.to, kubernetes, &tt.cluster).Run(t.Context()), tt.wantError)
			assert.Equal(t, tt.wantRemoved, strings.Join(tt.cluster.removed, " "))
			assert.Len(t, kubernetes.claims, 2)
		})
	}
}

func TestRollbackRemovesTheNodesThatAreStillStarting(t *testing.T) {
	kubernetes := &fakeKubernetes{replicas: 3, claimUsers: map[string]string{"eider-1": "data-eider-1", "eider-2": "data-eider-2"}}
	cluster := &fakeCluster{members: []string{"eider-0"}, joining: []string{"other-0", "other-1", "eider-1", "eider-2"}}

	require.NoError(t, newRunningPreparer(t, 1, kubernetes, cluster).Run(t.Context()))
	assert.Equal(t, []string{"eider-2", "eider-1"}, cluster.removed)
}

func TestStoppedReleaseCannotShrink(t *testing.T) {
	stopped := &fakeKubernetes{released: 3}
	assert.ErrorContains(t, newRunningPreparer(t, 1, stopped, nil).Run(t.Context()), "scale statefulset eider --replicas=3")
	assert.NoError(t, newRunningPreparer(t, 3, stopped, nil).Run(t.Context()))
}

func TestMoreReplicasDeleteOnlyTheClaimsOfRemovedNodes(t *testing.T) {
	const advice = "kubectl -n dns delete pvc "
	fourthHasLeft := map[string]string{"eider-3.eider-nodes.dns.svc": "eider-3"}
	bothHaveLeft := map[string]string{"eider-3.eider-nodes.dns.svc": "eider-3", "eider-4.eider-nodes.dns.svc": "eider-4"}

	for _, tt := range []struct {
		name                string
		cluster             fakeCluster
		claimUsers          map[string]string
		wantKept, wantError string
	}{
		{name: "removed nodes", cluster: fakeCluster{left: bothHaveLeft}},
		{name: "a member after kubectl scale", cluster: fakeCluster{left: fourthHasLeft, members: []string{"eider-4"}}, wantKept: "4"},
		{name: "one is merely absent", cluster: fakeCluster{left: fourthHasLeft}, wantKept: "3 4", wantError: advice + "data-eider-4"},
		{
			name:     "a recovery has dropped a node that had joined again",
			cluster:  fakeCluster{left: bothHaveLeft, expected: []string{"eider-3"}},
			wantKept: "3 4", wantError: advice + "data-eider-3",
		},
		{
			name:     "only their public addresses have left",
			cluster:  fakeCluster{left: map[string]string{"192.0.2.4": "eider-3", "192.0.2.5": "eider-4"}},
			wantKept: "3 4", wantError: advice + "data-eider-3 data-eider-4",
		},
		{name: "no quorum", cluster: fakeCluster{left: bothHaveLeft, hasNoLeader: true}, wantKept: "3 4", wantError: "no leader"},
		{
			name:       "another pod uses one",
			cluster:    fakeCluster{left: bothHaveLeft},
			claimUsers: map[string]string{"rescue": "data-eider-4"},
			wantKept:   "3 4", wantError: "the pod rescue uses",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kubernetes := &fakeKubernetes{replicas: 3, claimUsers: tt.claimUsers}
			kubernetes.claims = []string{"data-eider-2", "data-eider-3", "data-eider-4", "data-eider-5"}

			assertError(t, newRunningPreparer(t, 5, kubernetes, &tt.cluster).Run(t.Context()), tt.wantError)

			want := []string{"data-eider-2", "data-eider-5"}
			for ordinal := range strings.FieldsSeq(tt.wantKept) {
				want = append(want, "data-eider-"+ordinal)
			}
			assert.ElementsMatch(t, want, kubernetes.claims)
		})
	}
}

func TestSomeChangesNeedNoConnection(t *testing.T) {
	for _, tt := range []struct {
		name         string
		from, to     int
		keepsMembers bool
	}{
		{name: "an uninstalled release", from: 0, to: 3},
		{name: "the same number", from: 5, to: 5},
		{name: "fewer pods with allowQuorumLoss", from: 5, to: 3, keepsMembers: true},
		{name: "more pods with allowQuorumLoss", from: 3, to: 5, keepsMembers: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kubernetes := &fakeKubernetes{replicas: tt.from, claims: []string{"data-eider-0", "data-eider-4"}}
			p := newRunningPreparer(t, tt.to, kubernetes, nil)
			p.KeepsMembers = tt.keepsMembers

			require.NoError(t, p.Run(t.Context()))
			assert.Len(t, kubernetes.claims, 2)
		})
	}
}
