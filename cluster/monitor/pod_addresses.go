package monitor

import "fmt"

// PodAddressAdvice is the remedy for a node with [nodestatus.NodeStatus.HasOnlyPodAddress].
const PodAddressAdvice = "list the addresses of the Services in the value service.publicAddresses of the Helm chart"

// addFrozenName adds a name whose addresses the leader cannot keep current.
func (l *problemList) addFrozenName(n *NodeStatus) {
	if n.FrozenName == "" {
		return
	}

	l.add(codePublicAddressMissing, Problem{
		Cause: fmt.Sprintf("the name %s no longer follows the nodes, since some pods have no public address", n.FrozenName),
		Next:  PodAddressAdvice,
	})
}
