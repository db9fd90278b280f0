package tuning

import (
	"testing"
	"testing/fstest"
)

func TestCPUsAreRecountedOnlyAfterAChange(t *testing.T) {
	const version1, version2 = "2:memory:/other\n1:cpu,cpuacct:/eider\n", "0::/eider\n"
	for _, tt := range []struct {
		change, cgroup, file, content string
		want                          bool
	}{
		{"more memory in use", version2, "proc/self/status", "VmRSS:\t2 kB\nCpus_allowed:\tf\nThreads:\t9\n", false},
		{"the quota of another group", version2, "sys/fs/cgroup/other/cpu.max", "200000 100000\n", false},
		{"the affinity", version2, "proc/self/status", "VmRSS:\t1 kB\nCpus_allowed:\t3\nThreads:\t8\n", true},
		{"a CPU that goes online", version2, "sys/devices/system/cpu/online", "0-7\n", true},
		{"the quota", version2, "sys/fs/cgroup/eider/cpu.max", "200000 100000\n", true},
		{"the quota with version 1", version1, "sys/fs/cgroup/cpu/eider/cpu.cfs_quota_us", "200000\n", true},
		{"the quota of a container", version1, "sys/fs/cgroup/cpu/cpu.cfs_quota_us", "200000\n", true},
	} {
		root := fstest.MapFS{
			"proc/self/status": {Data: []byte("VmRSS:\t1 kB\nCpus_allowed:\tf\nThreads:\t8\n")},
			"proc/self/cgroup": {Data: []byte(tt.cgroup)},
		}
		w := cpuWatcher{root: root}
		w.update()

		root[tt.file] = &fstest.MapFile{Data: []byte(tt.content)}
		if got := w.update(); got != tt.want {
			t.Errorf("%s: changed %t, want %t", tt.change, got, tt.want)
		}
		if w.update() {
			t.Errorf("%s: want no second change", tt.change)
		}
	}
}
