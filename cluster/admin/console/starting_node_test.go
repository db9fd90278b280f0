package console

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
)

const lineOutsideZones = "ADD: www.other.test A 192.0.2.1\n"

func TestLineWaitsForTheSettingsOfAStartingNode(t *testing.T) {
	cluster := newRecordingProposer(t)
	c := newConsole(cluster, cluster.view)
	c.WaitForData = func(context.Context) error {
		c.AutoZone.Store(true)
		return nil
	}

	responses := sendLines(t, c, lineOutsideZones)

	assert.Regexp(t, `^OK .* zone=other\.test\.`, responses[0])
}

func TestLineMayBeRepeatedIfTheStartTakesTooLong(t *testing.T) {
	cluster := newRecordingProposer(t)
	c := newConsole(cluster, cluster.view)
	c.WaitForData = func(context.Context) error { return operator.ErrNoLeader }

	responses := sendLines(t, c, lineOutsideZones)

	assert.Regexp(t, "^UNAVAILABLE: not done", responses[0])
}

func TestStatusDoesNotWaitForAStartingNode(t *testing.T) {
	cluster := newRecordingProposer(t)
	c := newConsole(cluster, cluster.view)
	hasWaited := false
	c.WaitForData = func(context.Context) error {
		hasWaited = true
		return nil
	}

	sendLines(t, c, "STATUS\n")

	assert.False(t, hasWaited)
}

func TestAutoZoneNeedsNoView(t *testing.T) {
	c := newConsole(newRecordingProposer(t), func() store.Reader { return nil })
	c.AutoZone.Store(true)

	responses := sendLines(t, c, lineOutsideZones)

	assert.Regexp(t, `^OK .* zone=other\.test\.`, responses[0])
}
