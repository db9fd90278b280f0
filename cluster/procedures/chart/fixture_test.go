package chart

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// fakeKubernetes is the namespace of an API server. It has no route to read or replace a Secret.
type fakeKubernetes struct {
	replicas   int // if released is 0, too, there is no StatefulSet
	released   int // the replicas before a `kubectl scale`; 0: the same
	claims     []string
	claimUsers map[string]string // the claim of each pod
	secrets    map[string]map[string][]byte
}

func (f *fakeKubernetes) handler(t *testing.T) http.Handler {
	t.Helper()
	type fields = map[string]any
	respond := func(w http.ResponseWriter, status int, body any) {
		w.WriteHeader(status)
		assert.NoError(t, json.MarshalWrite(w, body))
	}

	mux := http.NewServeMux()
	mux.HandleFunc("GET /apis/apps/v1/namespaces/dns/statefulsets/eider", func(w http.ResponseWriter, _ *http.Request) {
		released := cmp.Or(f.released, f.replicas)
		if released == 0 {
			respond(w, http.StatusNotFound, apiError{Reason: "NotFound"})
			return
		}
		metadata := fields{"annotations": fields{"eider/replicas": strconv.Itoa(released)}}
		respond(w, http.StatusOK, fields{"metadata": metadata, "spec": fields{"replicas": f.replicas}})
	})

	mux.HandleFunc("GET /api/v1/namespaces/dns/pods", func(w http.ResponseWriter, _ *http.Request) {
		var items []fields
		for pod, claim := range f.claimUsers {
			volume := fields{"persistentVolumeClaim": fields{"claimName": claim}}
			spec := fields{"nodeName": "host", "volumes": []fields{volume}}
			items = append(items, fields{"metadata": fields{"name": pod}, "spec": spec})
		}
		respond(w, http.StatusOK, fields{"items": items})
	})

	mux.HandleFunc("GET /api/v1/namespaces/dns/persistentvolumeclaims", func(w http.ResponseWriter, _ *http.Request) {
		var items []fields
		for _, claim := range f.claims {
			items = append(items, fields{"metadata": fields{"name": claim}})
		}
		respond(w, http.StatusOK, fields{"items": items})
	})

	mux.HandleFunc("DELETE /api/v1/namespaces/dns/persistentvolumeclaims/{name}", func(w http.ResponseWriter, r *http.Request) {
		f.claims = slices.DeleteFunc(f.claims, func(name string) bool { return name == r.PathValue("name") })
		respond(w, http.StatusOK, fields{})
	})

	mux.HandleFunc("POST /api/v1/namespaces/dns/secrets", func(w http.ResponseWriter, r *http.Request) {
		var secret struct {
			object
			Data map[string][]byte `json:"data"`
		}
		assert.NoError(t, json.UnmarshalRead(r.Body, &secret))

		if _, exists := f.secrets[secret.Metadata.Name]; exists {
			respond(w, http.StatusConflict, apiError{Reason: "AlreadyExists"})
			return
		}
		if !r.URL.Query().Has("dryRun") {
			f.secrets[secret.Metadata.Name] = secret.Data
		}
		respond(w, http.StatusCreated, fields{})
	})
	return mux
}

// fakeCluster is a cluster with the members that a test gives it.
type fakeCluster struct {
	members     []string
	expected    []string // admitted, but not in the configuration of Raft, as after a recovery
	joining     []string // one of them becomes a member after each request for the members
	left        map[string]string
	hasNoLeader bool
	refuses     string // the ID of a node that it does not remove
	failsLate   bool   // each removal reports an error after it has happened

	responders map[string]string // the ID of the node that responds at the address of a surplus pod
	connected  string            // the responder of the last connection

	removed []string // a node that has left by itself has the suffix "(left)"
}

func (f *fakeCluster) Close() {}

func (f *fakeCluster) Wait(context.Context, client.WaitFor) (client.ClusterStatus, error) {
	if f.hasNoLeader {
		return client.ClusterStatus{}, errors.New("timeout")
	}
	return client.ClusterStatus{}, nil
}

func (f *fakeCluster) Status(context.Context) (client.NodeStatus, error) {
	return client.NodeStatus{ID: f.connected, Left: f.left}, nil
}

func (f *fakeCluster) Members(context.Context) (members client.Members, err error) {
	for _, id := range slices.Concat(f.members, f.expected) {
		members.Nodes = append(members.Nodes, clusterinfo.Member{ID: id, In: slices.Contains(f.members, id)})
	}

	if len(f.joining) > 0 {
		f.members = append(f.members, f.joining[0])
		f.joining = f.joining[1:]
	}
	return members, nil
}

func (f *fakeCluster) ChangeMembers(_ context.Context, op client.MemberOp) (client.MemberResult, error) {
	if op.Kind != clusterinfo.MemberRemove || op.ID == f.refuses {
		return client.MemberResult{}, errors.New("no majority would remain")
	}

	f.members = slices.DeleteFunc(f.members, func(id string) bool { return id == op.ID })
	f.removed = append(f.removed, op.ID)
	if f.failsLate {
		return client.MemberResult{}, errors.New("the leader has changed")
	}
	return client.MemberResult{}, nil
}

func (f *fakeCluster) Leave(context.Context) (client.MemberResult, error) {
	f.members = slices.DeleteFunc(f.members, func(id string) bool { return id == f.connected })
	f.removed = append(f.removed, f.connected+"(left)")
	return client.MemberResult{}, nil
}

// newPreparer returns the Job of the release eider in the namespace dns, without a mounted Secret. If cluster
// is nil, a connection fails the test.
func newPreparer(t *testing.T, replicas int, kubernetes *fakeKubernetes, cluster *fakeCluster) *Preparer {
	t.Helper()
	if kubernetes.secrets == nil {
		kubernetes.secrets = map[string]map[string][]byte{}
	}
	server := httptest.NewServer(kubernetes.handler(t))
	t.Cleanup(server.Close)

	return &Preparer{
		Release:    Release{Name: "eider", Namespace: "dns", Cluster: "prod", Replicas: replicas},
		Kubernetes: &Kubernetes{URL: server.URL, Namespace: "dns", Client: server.Client()},
		TLSDir:     t.TempDir(),
		Printf:     t.Logf,
		Connect: func(_ context.Context, addresses []string) (Cluster, error) {
			require.NotNil(t, cluster, "the Job connects to the cluster")
			pod, _, _ := strings.Cut(addresses[0], ".")
			cluster.connected = cluster.responders[pod]
			return cluster, nil
		},
	}
}

// newRunningPreparer is like newPreparer, for a release whose supplied Secret has all certificates.
func newRunningPreparer(t *testing.T, replicas int, kubernetes *fakeKubernetes, cluster *fakeCluster) *Preparer {
	t.Helper()
	p := newPreparer(t, replicas, kubernetes, cluster)
	p.SuppliedSecret = "own"

	files, _, err := p.newCertificates()
	require.NoError(t, err)
	writeFiles(t, p.TLSDir, files)
	return p
}

func writeFiles(t *testing.T, dir string, files map[string][]byte) {
	t.Helper()
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
}
