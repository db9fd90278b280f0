package consensus_test

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

func TestGarbageOnTheClusterPort(t *testing.T) { inVirtualTime(t, testGarbageOnTheClusterPort) }

func testGarbageOnTheClusterPort(t *testing.T) {
	c := startCluster(t, clustertest.Options{Nodes: 1}) // a single node, so that its term does not depend on others
	leader := c.WaitLeader()
	before := c.Node(leader).Status()
	sendGarbage(t, c, leader)
	if after := c.Node(leader).Status(); after.Term != before.Term || after.State != "leader" {
		t.Errorf("before %+v, after %+v", before, after)
	}
	propose(t, c.Node(leader), 1)
}

func sendGarbage(t *testing.T, c *clustertest.Cluster, i int) {
	t.Helper()
	for _, garbage := range []string{"GET / HTTP/1.1\r\n\r\n", "EIDR\x01r", "EIDR\x09", "\x00", "EIDR\x01r" + string(make([]byte, 4096))} {
		conn, err := c.Dial(i)
		if err != nil {
			t.Fatal(err)
		}
		conn.Write([]byte(garbage))
		conn.(interface{ CloseWrite() error }).CloseWrite()
		conn.SetReadDeadline(time.Now().Add(clustertest.Patience))
		answer := make([]byte, 512)
		n, _ := conn.Read(answer)
		conn.Close()
		if n > 0 && string(answer[:4]) != "EIDR" {
			t.Errorf("response to %.10q: %q", garbage, answer[:n])
		}
	}
}
