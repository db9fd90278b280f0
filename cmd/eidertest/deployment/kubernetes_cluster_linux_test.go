package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// kubernetesTimeout is the longest wait for a state of Kubernetes.
const kubernetesTimeout = 6 * time.Minute

// kubernetes is a running cluster of testdata/kubernetes/cluster.sh.
type kubernetes struct {
	t        *testing.T
	script   string
	programs string
	state    string
	dir      string // the working directory of commands; its bin has eider
}

// startKubernetes returns a cluster that runs until the end of the test, or skips the test.
func startKubernetes(t *testing.T) *kubernetes {
	t.Helper()
	if _, err := os.Stat("/sys/fs/cgroup/memory/cgroup.procs"); err != nil || os.Geteuid() != 0 {
		t.Skip("the kubelet needs root and cgroup v1")
	}
	RequireTools(t, "nft", "ip", "jq", "curl", "openssl", "nsenter", "unshare", "pgrep", "nsupdate")
	kubelet := RequireProgram(t, "kubernetes/conda/bin/kubelet", "make bin/kubernetes")

	script, err := filepath.Abs("testdata/kubernetes/cluster.sh")
	require.NoError(t, err)
	k := &kubernetes{t: t, script: script, programs: filepath.Join(kubelet, "../../.."), state: t.TempDir(), dir: t.TempDir()}
	require.NoError(t, os.Mkdir(filepath.Join(k.dir, "bin"), 0o755))
	require.NoError(t, os.Symlink(Binary, filepath.Join(k.dir, "bin/eider")))

	log, err := os.Create(filepath.Join(k.state, "serve.log"))
	require.NoError(t, err)
	defer log.Close()
	server := k.command("serve", k.state)
	server.Stdout = log
	server.Stderr = log
	require.NoError(t, eidertest.StartBound(server))

	ended := make(chan struct{})
	go func() {
		_ = server.Wait() // it ends only by a failure, or by the signal below
		close(ended)
	}()
	t.Cleanup(func() {
		if t.Failed() {
			k.logState()
		}
		_ = server.Process.Kill() // it may have ended
		<-ended
		out, err := k.command("clean", k.state).CombinedOutput()
		assert.NoError(t, err, "%s", out)
	})

	k.awaitStart(ended, log.Name())
	return k
}

func (k *kubernetes) awaitStart(ended <-chan struct{}, logFile string) {
	k.t.Helper()
	for {
		if _, err := os.Stat(filepath.Join(k.state, "ready")); err == nil {
			return
		}

		select {
		case <-ended:
			text, _ := os.ReadFile(logFile)
			require.FailNow(k.t, "Kubernetes has not started", "%s", text)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (k *kubernetes) command(verb string, args ...string) *exec.Cmd {
	cmd := exec.Command("bash", append([]string{k.script, k.programs, verb}, args...)...)
	cmd.Dir = k.dir
	return cmd
}

// try runs shell commands inside the cluster, up to the first failure, and returns their output.
func (k *kubernetes) try(commands string) (string, error) {
	out, err := k.command("run", k.state, "bash", "-ec", "PATH=$PWD/bin:$PATH\n"+commands).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// run is like try, for commands that must succeed.
func (k *kubernetes) run(commands string) string {
	k.t.Helper()
	start := time.Now()
	out, err := k.try(commands)
	require.NoError(k.t, err, "%s\n%s", commands, out)
	k.t.Logf("%s\n%s\n(%v)", commands, out, time.Since(start).Round(time.Second))
	return out
}

// refused is like try, for commands that must fail with a text in their output.
func (k *kubernetes) refused(commands, want string) string {
	k.t.Helper()
	out, err := k.try(commands)
	require.Error(k.t, err, "%s\n%s", commands, out)
	require.Contains(k.t, out, want, commands)
	return out
}

// await repeats commands until their output has a text.
func (k *kubernetes) await(commands, want string) {
	k.t.Helper()
	require.EventuallyWithT(k.t, func(c *assert.CollectT) {
		out, _ := k.try(commands) // only the output counts
		assert.Contains(c, out, want, commands)
	}, kubernetesTimeout, time.Second)
}

// manual runs the block of the manual with the marker "kubernetes: NAME".
func (k *kubernetes) manual(name string) string {
	k.t.Helper()
	return k.run(kubernetesBlock(k.t, name))
}

func (k *kubernetes) write(file, text string) {
	k.t.Helper()
	require.NoError(k.t, os.WriteFile(filepath.Join(k.dir, file), []byte(text), 0o600))
}

// importImage makes an OCI archive available as registry.example.org/eider with a tag.
func (k *kubernetes) importImage(archive, tag string) {
	k.t.Helper()
	name := "registry.example.org/eider:" + tag
	out, err := k.command("run", k.state, "bash", k.script, k.programs, "import", archive, name).CombinedOutput()
	require.NoError(k.t, err, "%s", out)
}

// inNetwork calls f on a thread whose sockets are in the network of the cluster, and waits for it.
func (k *kubernetes) inNetwork(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine

		pid, err := os.ReadFile(filepath.Join(k.state, "pid"))
		if !assert.NoError(k.t, err) {
			return
		}
		network, err := os.Open("/proc/" + strings.TrimSpace(string(pid)) + "/ns/net")
		if !assert.NoError(k.t, err) {
			return
		}
		defer network.Close()

		if assert.NoError(k.t, unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)) {
			f()
		}
	}()
	<-done
}

// logState shows all pods, and the ends of their logs.
func (k *kubernetes) logState() {
	out, _ := k.try(`kubectl get pods,pvc -A
kubectl get events -A --field-selector type=Warning | tail -n 20
for log in /var/log/pods/*/*/*.log; do echo $log; grep -v audit $log | tail -n 25 | cut -d " " -f 4- | cut -c 1-400; done`)
	k.t.Log(out)
}

// kubernetesBlock returns the block of the manual with the marker "kubernetes: NAME".
func kubernetesBlock(t *testing.T, name string) string {
	t.Helper()
	found := ManualBlocks(t, "kubernetes: "+name)
	require.Len(t, found, 1, "%q", name)
	return found[0]
}
