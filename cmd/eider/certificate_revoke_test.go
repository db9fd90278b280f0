package main

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// A revoked certificate is rejected by all nodes, on open connections, and in the sessions that it started.
func TestRevokedCertificate(t *testing.T) {
	t.Parallel()
	r := startRemoteCluster(t)
	r.run("eider zone create example.test")
	r.addContext("bob", "bob", r.addresses[1]) // -n finds the other nodes
	_, link, _ := strings.Cut(r.run("eider web --context bob -n 2"), "#link=")
	signIn := func() int {
		resp, err := http.Post("http://"+r.Nodes[2].HTTP+"/eider/v1/session", "application/json", strings.NewReader(`{"link":"`+link+`"}`))
		require.NoError(t, err)
		defer resp.Body.Close()
		return resp.StatusCode
	}
	status := signIn()
	require.Equal(t, 2, status/100, "sign-in before the revocation")

	console := r.command("exec eider console --context bob")
	in, err := console.StdinPipe()
	require.NoError(t, err)
	out, err := console.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, console.Start())
	defer func() { in.Close(); _ = console.Wait() }()
	answers := bufio.NewReader(out)
	add := func(name string) string {
		_, _ = io.WriteString(in, "ADD: "+name+".example.test A 192.0.2.1\n")
		answer, _ := answers.ReadString('\n')
		return answer
	}
	r.run("eider certificate revoke bob --dry-run")
	r.run("eider certificate revoke alice --dry-run") // the caller
	r.run("eider certificate revoke carol")
	answer := add("before")
	assert.True(t, strings.HasPrefix(answer, "OK "), "after the revocation of another operator: %s", answer)
	r.run("eider certificate revoke --file $TLS/operator-bob.pem")
	assert.Contains(t, add("after"), "revoked", "on an open connection")

	r.waitForAll()
	for _, addr := range r.addresses {
		r.fails("eider zone list --context bob --socket "+addr, "it was revoked")
	}
	assert.Equal(t, http.StatusUnauthorized, signIn(), "sign-in after the revocation")
	list := r.run("eider certificate revoked")
	assert.Equal(t, 2, strings.Count(list, "operator alice"), "certificate revoked")
	assert.Contains(t, list, "\nbob ", "certificate revoked")

	r.run(fmt.Sprintf("cd %s && eider certificate operator bob --force", r.Dir))
	r.run("eider zone list --context bob")
	r.run("eider certificate revoke bob")
	r.waitForAll()
	r.fails("eider zone list --context bob", "it was revoked")
	r.fails("eider certificate revoke --file $TLS/ca.pem", "not the certificate of an operator")
	r.fails("eider certificate revoke --file $TLS/node-0.pem", "still uses")
	r.fails("eider certificate revoke --file $TLS/node-0.pem --dry-run", "still uses")
	r.fails("eider certificate revoke operator-bob.pem", "looks like a file")
	r.fails("eider certificate revoke 'a b'", "invalid operator name")

	token := r.run("eider token add ci --role read")
	r.waitForAll()
	session := r.run(option.TokenVariable + "=" + token + " eider api /eider/v1/session")
	assert.Contains(t, session, `"token ci"`, "$%s does not replace the certificate of the current context", option.TokenVariable)
}

func TestRestoreRevokesOthersAlongWithItsCaller(t *testing.T) {
	t.Parallel()
	old := startRemoteCluster(t)
	r := startRemoteCluster(t)
	old.run("eider certificate revoke bob")
	old.run("eider certificate revoke alice")
	backup := filepath.Join(r.laptop, "backup")
	old.run(fmt.Sprintf("eider cluster wait --all --socket %[1]s && eider backup %[2]s --socket %[1]s", old.Nodes[0].Socket, backup))
	r.run("eider restore backup")
	list := r.run(fmt.Sprintf("eider cluster wait --all --socket %[1]s && eider certificate revoked --socket %[1]s", r.Nodes[0].Socket))
	assert.Contains(t, list, "\nalice ", "certificate revoked")
	assert.Contains(t, list, "\nbob ", "certificate revoked")
}
