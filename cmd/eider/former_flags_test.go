package main

import (
	"strings"
	"testing"
)

func TestFormerNamesKeepWorking(t *testing.T) {
	app := newApp(nil, nil, nil)
	for _, line := range []string{
		"eider person add alice --role read",
		"eider person forget-factor alice --json",
		"eider acl add --person alice",
		"eider acl add --owner self",
		"eider view map --remove",
		"eider zone where --json",
		"eider zone load --patience 1s",
		"eider import --patience 1s",
		"eider restore --patience 1s",
		"eider record add --in-parts",
		"eider cluster transfer --timeout 1s",
		"eider cluster join 3 --no-vote",
		"eider cluster recover --anyway",
		"eider check eider-data/0 --raft-dir log --json",
	} {
		if why := commandLineError(app, strings.Fields(line)); why != "" {
			t.Errorf("%s is no longer accepted: %s", line, why)
		}
	}
}
