package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFormerNamesOfFlagsAreUnknown(t *testing.T) {
	app := newApp(nil, nil, nil)
	for _, tt := range []struct{ command, former, current string }{
		{command: "acl add", former: "--person alice", current: "--user alice"},
		{command: "acl add", former: "--owner self", current: "--name self"},
		{command: "zone load", former: "--patience 1s", current: "--retry-for 1s"},
		{command: "record add", former: "--in-parts", current: "--split"},
		{command: "cluster admit 3", former: "--no-vote", current: "--non-voter"},
		{command: "cluster recover", former: "--anyway", current: "--force"},
	} {
		t.Run(tt.former, func(t *testing.T) {
			errorWith := func(flag string) string { return commandLineError(app, strings.Fields("eider "+tt.command+" "+flag)) }

			assert.Contains(t, errorWith(tt.former), strings.Fields(tt.former)[0])
			assert.Empty(t, errorWith(tt.current))
		})
	}
}

func TestCheckAcceptsADataDirectory(t *testing.T) {
	line := strings.Fields("eider check eider-data/0 --raft-dir log --json")

	assert.Empty(t, commandLineError(newApp(nil, nil, nil), line))
}
