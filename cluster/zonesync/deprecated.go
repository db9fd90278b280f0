package zonesync

import (
	"github.com/eider-dns/eider/cluster/client"
)

// Deprecated: Use client.RouteSyncState.
const StatePath = client.EiderPath + "/sync-state"
