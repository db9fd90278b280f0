package deployment_test

import (
	"os"
	"slices"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Pods of a StatefulSet discover each other through the headless service. They survive a rolling
// restart under load, scale up and down without an operator, and return at new addresses after all
// were killed. No acknowledged change is lost, and ready pods answer every query.
func TestPods(t *testing.T) {
	t.Parallel()
	runStatefulSetScenario(t, WorkloadRates{Queries: 20, Changes: 10})
}

// Like TestPods, with 100 changes and 1,000 queries per second.
func TestMeasurePodsUnderLoad(t *testing.T) {
	eidertest.Measurement(t)
	runStatefulSetScenario(t, WorkloadRates{Queries: 334, Changes: 34})
}

func runStatefulSetScenario(t *testing.T, load WorkloadRates) {
	RequireTools(t, "runc")
	image := os.Getenv(imageEnv)
	if image == "" {
		image = sharedImage(t)
	}
	if !RunInNamespaces(t, imageEnv+"="+image) {
		return
	}
	p := newPods(t, image)
	for range 3 {
		p.add(3)
	}
	for _, n := range p.c.Nodes {
		p.waitReady(n)
	}
	first := p.c.Nodes[0]
	WaitVoters(t, first, "eider-0 eider-1 eider-2")
	RunEider(t, p.c, "zone", "create", "zone.test", SocketOption(first))
	WantLine(t, first, "ADD: www.zone.test A 192.0.2.80", "OK")
	for _, n := range p.c.Nodes {
		WaitData(t, n, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	t.Log("rolling restart in reverse order")
	w := StartWorkloadAt(t, load, p.c.Nodes...)
	w.WaitAckedBy(p.c.Nodes...)
	for _, n := range slices.Backward(slices.Clone(p.c.Nodes)) {
		w.Remove(n) // simulates preStop, which drains queries
		p.stop(n, "TERM")
		p.assignAddress(n)
		p.start(n)
		p.waitReady(n)
		w.Add(n)
		w.WaitAckedBy(n) // simulates minReadySeconds
	}

	t.Log("scale up without manual approval")
	fourth := p.add(4)
	p.waitReady(fourth)
	WaitVoters(t, first, "eider-0 eider-1 eider-2 eider-3")
	WaitData(t, fourth, "www.zone.test.", dns.TypeA, "192.0.2.80")
	w.Add(fourth)
	w.WaitAckedBy(fourth)

	t.Log("scale down")
	w.Remove(fourth)
	RunEider(t, p.c, "cluster", "leave", SocketOption(fourth))
	p.waitExited(fourth)
	WaitVoters(t, first, "eider-0 eider-1 eider-2")
	p.c.Nodes = p.c.Nodes[:3]
	w.StopAndVerify(p.c.Nodes...)

	t.Log("kill all pods and start them at new addresses")
	for _, n := range p.c.Nodes {
		p.stop(n, "KILL")
	}
	for _, n := range p.c.Nodes {
		p.assignAddress(n)
		p.start(n)
	}
	for _, n := range p.c.Nodes {
		WaitData(t, n, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	WantLine(t, first, "ADD: more.zone.test A 192.0.2.81", "OK")
	w.StopAndVerify(p.c.Nodes...) // verifies the earlier changes again
	for _, n := range p.c.Nodes {
		WaitData(t, n, "more.zone.test.", dns.TypeA, "192.0.2.81")
		p.stop(n, "TERM")
	}
}
