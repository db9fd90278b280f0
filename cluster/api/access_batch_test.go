package api

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/monitor/audit"
)

func TestBatchHasOnlyItemsThatTheAuditLogNames(t *testing.T) {
	for items, isAccepted := range map[int]bool{0: false, 1: true, audit.MaxNamedOps: true, audit.MaxNamedOps + 1: false} {
		assert.Equal(t, isAccepted, checkBatchSize("keys", items) == nil, "%d items", items)
	}
}
