package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// checkpointed waits until all nodes have checkpointed nearly everything, so that their logs can be
// compacted.
func checkpointed(c *eidertest.Cluster) error {
	return eidertest.Until("all is checkpointed", func() bool {
		for _, n := range c.Nodes {
			var st struct {
				Applied      uint64 `json:"applied"`
				Checkpointed uint64 `json:"checkpointed"`
			}
			if n.Get("/v1/status", &st) != nil || st.Checkpointed+100 < st.Applied {
				return false
			}
		}
		return true
	})
}

// writeZone writes a zone with the given number of A records.
func writeZone(path string, records int) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(f)
	fmt.Fprint(w, "$ORIGIN million.test.\n$TTL 3600\n@ SOA ns1 hostmaster 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	for i := range records {
		fmt.Fprintf(w, "h%d A 10.%d.%d.%d\n", i, i>>16&255, i>>8&255, i&255)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return f.Close()
}

// procMB returns a field of /proc/PID/status in MB, or 0 if it is unavailable.
func procMB(pid int, key string) int {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, key+":"); ok {
			kb, _ := strconv.Atoi(strings.Fields(rest)[0])
			return kb >> 10
		}
	}
	return 0
}

// snapshotsIn returns the number of snapshots that a node has received since its start.
func snapshotsIn(n *eidertest.Node) (int, error) {
	v, err := n.Figure(`eider_raft_snapshots_total{direction="in"}`)
	return int(v), err
}
