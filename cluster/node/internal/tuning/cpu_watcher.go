package tuning

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// cpuWatcher detects changes of the CPUs that the process may use: its affinity, the CPUs that are
// online, and the quota of its cgroup. The Go runtime counts them, but cannot report the number
// without applying it. Only Linux has these files, so other systems never report a change.
type cpuWatcher struct {
	root   fs.FS // the root directory of the host
	limits []string
}

// update reads the limits, and reports whether they have changed since the previous call.
func (w *cpuWatcher) update() (changed bool) {
	limits := []string{w.affinity(), w.read("sys/devices/system/cpu/online")}
	for _, file := range w.quotaFiles() {
		limits = append(limits, w.read(file))
	}

	changed = !slices.Equal(limits, w.limits)
	w.limits = limits
	return changed
}

// read returns the content of a file, or "" if this host does not have it.
func (w *cpuWatcher) read(name string) string {
	data, _ := fs.ReadFile(w.root, name)
	return string(data)
}

func (w *cpuWatcher) affinity() string {
	_, rest, _ := strings.Cut(w.read("proc/self/status"), "\nCpus_allowed:")
	mask, _, _ := strings.Cut(rest, "\n")
	return mask
}

// quotaFiles returns the files that can hold the CPU quota of the process, with cgroups of version 1 or 2.
func (w *cpuWatcher) quotaFiles() (files []string) {
	const mount = "sys/fs/cgroup"

	for line := range strings.Lines(w.read("proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")

		// A container may have only its own group mounted, in place of the root.
		for _, dir := range []string{group, "/"} {
			if controllers == "" {
				files = append(files, path.Join(mount, dir, "cpu.max"))
			} else if slices.Contains(strings.Split(controllers, ","), "cpu") {
				files = append(files, path.Join(mount, "cpu", dir, "cpu.cfs_quota_us"), path.Join(mount, "cpu", dir, "cpu.cfs_period_us"))
			}
		}
	}
	return files
}
