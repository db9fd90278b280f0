package main

import (
	"strings"
	"testing"
)

func TestDocumentedFormerFlagsKeepWorking(t *testing.T) {
	app := newApp(nil, nil, nil)
	for _, line := range []string{
		"eider acl add --person alice",
		"eider acl add --owner self",
		"eider zone load --patience 1s",
		"eider import --patience 1s",
		"eider restore --patience 1s",
		"eider record add --in-parts",
		"eider cluster admit 3 --no-vote",
		"eider cluster recover --anyway",
		"eider check eider-data/0 --raft-dir log --json",
	} {
		if why := commandLineError(app, strings.Fields(line)); why != "" {
			t.Errorf("%s is no longer accepted: %s", line, why)
		}
	}
}
