package deployment_test

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// packageCache holds the output directory of makePackages, which is deleted with the test binary.
var packageCache struct {
	sync.Mutex
	dist string
}

// makePackages packages the binary under test for this architecture with the release Makefile, once
// for all tests. It returns a writable copy of the output directory.
func makePackages(t *testing.T) (dist string) {
	t.Helper()
	releaseTool(t, "nfpm")
	packageCache.Lock()
	defer packageCache.Unlock()
	if packageCache.dist == "" {
		packed := filepath.Join(filepath.Dir(Binary), "packages")
		out, err := exec.Command("make", "-C", "../../..", "packages", "VERSION=v"+manualVersion, "DIST="+packed,
			"LINUX="+runtime.GOARCH, "BUILT="+Binary).CombinedOutput()
		require.NoError(t, err, "make packages: %v\n%s", err, out)
		packageCache.dist = packed
	}
	dist = t.TempDir()
	out, err := exec.Command("cp", "-a", packageCache.dist+"/.", dist).CombinedOutput()
	require.NoError(t, err, "cannot copy the packages: %v: %s", err, out)
	return dist
}

// releaseTool returns the path of a tool built by `make release-tools`, or skips the test.
func releaseTool(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("../../../bin", name))
	require.NoError(t, err)
	if _, err := os.Stat(path); err != nil {
		t.Skipf("bin/%s is missing; run make release-tools", name)
	}
	return path
}

// requireStaticBinary skips the test if the binary under test is dynamically linked.
func requireStaticBinary(t *testing.T) {
	t.Helper()
	binary, err := elf.Open(Binary)
	require.NoError(t, err)
	defer binary.Close()
	if libraries, err := binary.ImportedLibraries(); err != nil || len(libraries) > 0 {
		t.Skipf("packages and images need a static binary (%v, %v); `make test` builds one", libraries, err)
	}
}

// The deb leaves alone what the administrator has decided with policy-rc.d and dpkg-statoverride.
func TestDebFollowsLocalPolicy(t *testing.T) {
	t.Parallel()
	h := emptyHosts(t)
	if h == nil {
		return
	}

	install := installPackage(t, "192.0.2.1")
	h.run(install, "ssh ns1 eider setup ns1=192.0.2.1")
	h.run(
		`ssh ns1 'printf "#!/bin/sh\nexit 101\n" > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d'`,
		"ssh ns1 dpkg-statoverride --update --add root eider 755 /etc/eider",
		"ssh ns1 dpkg-statoverride --update --add eider eider 600 /etc/eider/secret.key",
	)

	out := h.run(install,
		"echo starts: $(ssh ns1 grep -c msg=answering /var/log/eider.log)",
		"echo modes: $(ssh ns1 stat -c %U:%a /etc/eider /etc/eider/secret.key)",
		"ssh ns1 dpkg --remove eider",
		"echo removed: $(ssh ns1 systemctl is-active eider)",
	)
	for _, want := range []string{"starts: 1", "modes: root:755 eider:600", "removed: active"} {
		assert.Contains(t, out, "\n"+want+"\n", "after an upgrade and a removal, want the line %q in\n%s", want, out)
	}
}

// With the packaged file for logrotate, the node continues its audit log in a new file.
func TestAuditLogIsRotated(t *testing.T) {
	t.Parallel()
	RequireTools(t, "logrotate")
	h := emptyHosts(t)
	if h == nil {
		return
	}

	// Images of containers tell dpkg to leave out the documentation.
	h.run("ssh ns1 'rm -f /etc/dpkg/dpkg.cfg.d/*'", installPackage(t, "192.0.2.1"), "ssh ns1 eider setup ns1=192.0.2.1",
		"ssh ns1 install -d -o eider -g eider /var/log/eider", // LogsDirectory of the unit
		`ssh ns1 sed -i "'s|.raft_loc.|\"audit_file\": \"/var/log/eider/audit.log\", &|'" /etc/eider/cluster-config.json`,
		"ssh ns1 systemctl reload eider", "ssh ns1 eider zone create before.test")
	h.waitOutput("ssh ns1 cat /var/log/eider/audit.log", "before.test.")

	h.run("ssh ns1 "+ManualBlock(t, "logrotate:"), "ssh ns1 logrotate --force /etc/logrotate.d/eider",
		"ssh ns1 eider zone create after.test")

	h.waitOutput("ssh ns1 cat /var/log/eider/audit.log", "after.test.")
	h.wantOutput("ssh ns1 cat /var/log/eider/audit.log.1", "before.test.")
}

// lintian and rpm report only the expected findings for the packages.
func TestLongPackagesPassLinters(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	RequireTools(t, "lintian", "rpm")
	requireStaticBinary(t)
	dist := makePackages(t)

	expected := []string{
		"statically-linked-binary",          // no dependencies on the host
		"non-standard-dir-perm",             // keys are in /etc/eider
		"syntax-error-in-debian-changelog",  // ours is Markdown
		"maintainer-script-calls-systemctl", // the rpm has the same scripts
	}

	// The expected findings also cause a nonzero status.
	out, _ := exec.Command("lintian", "--no-cfg",
		"--allow-root", filepath.Join(dist, "eider_"+manualVersion+"_"+runtime.GOARCH+".deb")).CombinedOutput()
	found := 0
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		if len(words) < 3 || words[1] != "eider:" {
			assert.Fail(t, "unexpected line from lintian", line)
		} else {
			found++
			assert.Contains(t, expected, words[2], "lintian: %s", line)
		}
	}
	assert.NotZero(t, found, "lintian found none of %v", expected)

	rpms, err := filepath.Glob(filepath.Join(dist, "*.rpm"))
	require.NoError(t, err)
	require.Len(t, rpms, 1)

	out, err = exec.Command("rpm", "-K", rpms[0]).CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Contains(t, string(out), "digests OK", "rpm -K")
}
