package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	previewSteps = flag.Int("preview.steps", 300, "number of requests of the preview test")
	previewSeed  = flag.Uint64("preview.seed", testenv.Seed(1), "seed of the preview test")
)

// previewTest sends random requests to a node, each first as a dry run.
type previewTest struct {
	t             *testing.T
	random        *rand.Rand
	dir, httpAddr string
	node          *client.Client
	tokens        map[string]string // by name
	versions      map[fact]string   // of the RRsets, as of the last readFacts
	forbiddenPool string            // the node may not check its address
}

// outcome is the response to a request, or to its dry run.
type outcome struct {
	status int           // exit status or HTTP status
	text   string        // the whole response
	result string        // the part of it that a dry run must predict
	effect client.Effect // of a dry run
}

// A dry run changes nothing. It has the result of the request, and lists exactly its differences.
func TestPreviewEqualsEffect(t *testing.T) {
	if eidertest.Signed() {
		t.Skip("decides itself which zones are signed")
	}
	p := newPreviewTest(t)
	counts := map[string]int{}
	before, serials := p.readFacts()

	for step := range *previewSteps {
		r, kind := p.nextRequest()
		preview := p.send(r, true)
		fail := func(format string, a ...any) {
			t.Helper()
			problem := fmt.Sprintf(format, a...)
			require.FailNow(t, problem, "-preview.seed %d, step %d: %v\ndry run: %d %s", *previewSeed, step, r, preview.status,
				preview.text)
		}

		if now, nowSerials := p.readFacts(); !maps.Equal(now, before) || !maps.Equal(nowSerials, serials) {
			fail("it has changed the data: serials %v, then %v\n%s", serials, nowSerials, before.differences(now))
		}
		if missing := p.unlistedOverrides(r, preview); len(missing) > 0 {
			fail("with the overrides that it lists, it also needs: %v", missing)
		}

		done := p.send(r, false)
		after, afterSerials := p.readFacts()
		if !predicts(r, preview, done) {
			fail("request: %d %s\npredicted result: %s\nactual result:    %s", done.status, done.text, preview.result, done.result)
		}

		predicted := before.after(&preview.effect).withoutHiddenComments(before, after)
		actual := after.withoutHiddenComments(before, after)
		if r.isLimited() { // its differences have no attributes
			predicted = predicted.served()
			actual = actual.served()
		}
		if !maps.Equal(predicted, actual) {
			fail("request: %d %s\npredicted (-) and actual (+) state:\n%s", done.status, done.text, predicted.differences(actual))
		}

		for _, set := range preview.effect.RRsets {
			actual := cmp.Or(p.versions[fact{zone: set.Zone, name: set.Name, rrtype: set.Type}], "none")
			isListed := len(set.Records) > 0 || len(set.Comments) == 0 // not the comments of generated addresses
			isComparable := isListed && !r.isLimited() && set.Type != "SOA"
			if isComparable && set.Version != actual {
				fail("%s %s has the version %s", set.Name, set.Type, actual)
			}
		}

		switch {
		case !maps.Equal(before, after):
			counts[kind+" changed"]++
		case done.status == exit.Failed || done.status >= http.StatusBadRequest:
			counts[kind+" refused"]++
		}

		before = after
		serials = afterSerials
	}

	t.Log(counts)
	if *previewSteps >= 300 {
		assert.GreaterOrEqual(t, len(counts), 14, "each kind of request must have changed something, and have been refused")
	}
}

// unlistedOverrides repeats a refused dry run of a command with the overrides that it lists, and
// returns those that only the second one lists.
func (p *previewTest) unlistedOverrides(r request, first outcome) []dryrun.Override {
	listed := first.effect.Overrides
	kinds := map[string]bool{}
	if first.status != exit.Failed || len(listed) == 0 || !slices.Contains([]string{"add", "set", "remove", "ttl", "replace"}, r.args[1]) {
		return nil
	}
	for _, o := range listed {
		kinds[o.Kind] = true
	}
	if r.args[0] != "owner" {
		r.args = append(slices.Clone(r.args), "--force="+strings.Join(slices.Sorted(maps.Keys(kinds)), ","))
	}
	return slices.DeleteFunc(p.send(r, true).effect.Overrides, func(o dryrun.Override) bool { return slices.Contains(listed, o) })
}

// predicts reports whether a dry run has the status and the result of its request.
func predicts(r request, preview, done outcome) bool {
	if done.status == http.StatusNoContent { // the PowerDNS API has no result, and hides conflicts of limited writers
		return preview.status == http.StatusOK || (preview.status == http.StatusConflict && r.isLimited())
	}
	return preview.status == done.status && preview.result == done.result
}

func newPreviewTest(t *testing.T) *previewTest {
	if _, err := os.Stat("/dev/shm"); err == nil {
		t.Setenv("TMPDIR", "/dev/shm") // saves the disk syncs
	}
	p := &previewTest{t: t, random: rand.New(rand.NewPCG(*previewSeed, 0)), dir: t.TempDir(), tokens: map[string]string{}}

	c, err := eidertest.New("", p.dir, 1, object{
		"secret_file": filepath.Join(p.dir, "secret.key"), "limits": object{"tune_threads": false, "workers": 1},
		"timeouts": object{"propose": "1m"},
	})
	p.must(err)
	unused, err := net.Listen("tcp", "127.0.0.1:0")
	p.must(err)
	t.Cleanup(func() { unused.Close() })
	p.forbiddenPool = fmt.Sprintf("127.0.0.1 check=tcp:%d", unused.Addr().(*net.TCPAddr).Port)

	driver := &inProcess{t: t, config: c.Config, stop: map[string]func(){}}
	n := c.Nodes[0]
	_, status := driver.Run("key", "init-secret", "-c", c.Config)
	require.Equal(t, exit.OK, status, "key init-secret failed")

	p.must(driver.Start(n))
	t.Cleanup(func() { driver.Stop(n) })
	p.node = client.New(n.Socket)
	p.httpAddr = n.HTTP
	t.Cleanup(p.node.Close)

	p.must(eidertest.Until("the node is the leader", func() bool {
		st, err := p.node.Status(t.Context())
		hasStarted := st.Leader != "" && !st.AnsweringSince.IsZero()
		return err == nil && hasStarted && st.ClusterLevel == st.Level
	}))

	for _, zone := range previewZones {
		p.mustRun("zone load " + p.writeZoneFile(zone, previewFileHeader))
		p.mustRun("zone set " + zone + " notify=off")
	}

	p.mustRun("zone set " + signedZone + " dnssec=on")
	p.mustRun("view set office 10.0.0.0/8")
	for name, role := range map[string]string{"admin": "admin", "k8s": "rules", "acme": "rules"} {
		p.tokens[name] = regexp.MustCompile(`(?m)^\S+$`).FindString(p.mustRun("token add " + name + " --role " + role))
	}
	p.mustRun("acl add --zone * --allow update --token k8s --own")
	p.mustRun("acl add --zone * --allow update --token acme --own --shared")
	for range 6 { // recentChange never returns a change of the settings above
		p.mustRun(fmt.Sprintf("record add mail.%s TXT %d", guardedZone, p.random.Int()))
	}

	return p
}

func (p *previewTest) must(err error) {
	p.t.Helper()
	require.NoError(p.t, err)
}

func (p *previewTest) run(ctx context.Context, stdin string, args ...string) (stdout, stderr string, status int) {
	var out, errs strings.Builder
	args = slices.Concat([]string{"eider"}, args, []string{"--socket", p.node.Addr()})
	status = runApp(ctx, newApp(strings.NewReader(stdin), &out, &errs), args)
	return out.String(), errs.String(), status
}

func (p *previewTest) mustRun(line string) string {
	stdout, stderr, status := p.run(p.t.Context(), "", strings.Fields(line)...)
	require.Equal(p.t, exit.OK, status, "%s: status %d: %s", line, status, stderr)
	return stdout
}

func (p *previewTest) send(r request, isDryRun bool) (out outcome) {
	if r.args == nil {
		return p.sendHTTP(r, isDryRun)
	}
	args := slices.Clone(r.args)
	isSync := r.args[1] == "sync"
	if isDryRun {
		args = append(args, "--dry-run")
	} else if isSync {
		args = append(args, "--yes")
	}

	stdout, stderr, status := p.run(p.t.Context(), r.stdin, args...)
	require.NotEqual(p.t, exit.Usage, status, "%v: %s", r, stderr)

	out = outcome{status: status, text: stdout + stderr}
	if isDryRun && (isSync || r.stdin != "") { // their output has no effect in JSON
		defer func() { out.effect = p.effectOf(r, isSync) }()
	}
	if r.stdin != "" {
		out.result = withoutVolatile(strings.Join(answerPattern.FindAllString(stdout, -1), "\n"))
		return out
	}

	for decoder := json.NewDecoder(strings.NewReader(stdout)); decoder.More(); {
		var value json.RawMessage
		p.must(decoder.Decode(&value))
		var with struct{ Preview client.Effect }
		p.must(json.Unmarshal(value, &with))
		out.effect = with.Preview
		if !isSync && r.args[1] != "replace" { // their dry runs have other formats
			out.result += p.resultOf(value)
		}
	}

	if status == exit.Failed && !isSync {
		out.result += withoutVolatile(strings.Join(errorPattern.FindAllString(stderr, -1), "\n"))
	}
	return out
}

// effectOf runs a command in a sandbox, and returns its effect.
func (p *previewTest) effectOf(r request, isSync bool) client.Effect {
	sandbox := new(dial.SandboxRequest)
	args := r.args
	if isSync {
		args = append(slices.Clone(args), "--yes")
	}
	_, stderr, _ := p.run(dial.WithSandbox(output.WithDryRun(p.t.Context()), sandbox), r.stdin, args...)
	require.NotNil(p.t, sandbox.Opened, "%v: the dry run did not open the sandbox: %s", r, stderr)
	defer sandbox.Opened.Close()
	effect, err := sandbox.Opened.Effect(p.t.Context())
	p.must(err)
	return effect
}

func (p *previewTest) sendHTTP(r request, isDryRun bool) outcome {
	body, isText := r.body.(string)
	if !isText && r.body != nil {
		encoded, err := json.Marshal(r.body)
		p.must(err)
		body = string(encoded)
	}
	q := maps.Clone(r.query)
	if isDryRun {
		q.Set("dry_run", "1")
	}

	host := client.Host
	transport := http.RoundTripper(p.node)
	if r.token != "" {
		host = p.httpAddr
		transport = http.DefaultTransport
	}
	req, err := http.NewRequestWithContext(p.t.Context(), r.method, "http://"+host+r.path+"?"+q.Encode(), strings.NewReader(body))
	p.must(err)
	req.Header.Set("X-Api-Key", p.tokens[r.token])
	resp, err := transport.RoundTrip(req)
	p.must(err)
	defer resp.Body.Close()

	text, err := io.ReadAll(resp.Body)
	p.must(err)
	out := outcome{status: resp.StatusCode, text: string(text)}
	if len(text) > 0 {
		out.result = p.resultOf(text)
	}
	if isDryRun && resp.StatusCode == http.StatusOK {
		p.must(json.Unmarshal(text, &out.effect))
	}

	return out
}

// resultOf returns the members of a JSON object that a dry run must predict.
func (p *previewTest) resultOf(text []byte) string {
	var members object
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	p.must(decoder.Decode(&members))
	ignored := []string{"index", "change", "seconds", "dry_run", "preview", "diff", "rrsets", "effects", "warnings", "overrides"}
	for _, name := range ignored {
		delete(members, name)
	}
	if len(members) == 0 {
		return ""
	}
	if members["zone"] == signedZone {
		delete(members, "serial")
	}
	return withoutVolatile(fmt.Sprint(members))
}

var (
	answerPattern = regexp.MustCompile(`(?m)^[A-Z].*$`)
	errorPattern  = regexp.MustCompile(`(?m)^eider: (record|zone|owner|check|undo|confirm)\b[a-z ]*: .*$`)
	// unpredictable matches indexes, times, IDs of pending changes, and serials that the signer may
	// have raised.
	unpredictable = regexp.MustCompile(`index=\d+|\d{4}-\d\d-\d\d[T ][\d:]+|\b[0-9a-f]{8}\b|b\.test\. serial=\d+|serial:\d+ zone:b\.test`)

	changeNumberPattern = regexp.MustCompile(` change=\d+|change:\d+ `)
)

// withoutVolatile returns a result without the parts in which a dry run differs.
func withoutVolatile(result string) string {
	result = changeNumberPattern.ReplaceAllString(result, "")
	return unpredictable.ReplaceAllString(strings.ReplaceAll(result, output.DryRunStatus, "OK"), "*")
}
