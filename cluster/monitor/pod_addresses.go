package monitor

import "fmt"

// PodAddressAdvice is the remedy for a node with [nodestatus.NodeStatus.HasOnlyPodAddress].
const PodAddressAdvice = "list the addresses of the Services in the value service.publicAddresses of the Helm chart"

// addIncompleteName adds a name whose addresses the leader cannot keep current.
func (l *problemList) addIncompleteName(n *NodeStatus) {
	if n.IncompleteName == "" {
		return
	}

	l.add(codePublicAddressMissing, Problem{
		Cause: fmt.Sprintf("the name %s follows the nodes, but some pods have no public address, so its records may be outdated",
			n.IncompleteName),
		Next: PodAddressAdvice,
	})
}
