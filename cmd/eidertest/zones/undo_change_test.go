package zones_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestUndoCommand(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	eider := func(line string) string { return Run(t, c, strings.Fields(line)...) }
	wantParts := func(text string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			assert.Contains(t, text, part)
		}
	}

	eider("record add --owner dhcp --expires 1h pc.zone.test A 192.0.2.5")
	eider("record comment pc.zone.test A desk")
	wantParts(eider("changes --limit 1 --diff"), "~1 pc.zone.test. A", `+ pc.zone.test. A ; comment "desk"`)
	original := eider("record list pc.zone.test")
	eider("record remove --force pc.zone.test A")
	removal := LastChange(t, c)

	// Refusals and a preview change nothing.
	MustFail(t, c, `belongs to "dhcp"`, "undo", removal, "-c", c.Config)
	MustFail(t, c, "not in the history", "undo", "99999", "-c", c.Config)
	wantParts(eider("undo --force --dry-run "+removal), "192.0.2.5 ; owner=dhcp expires=", `comment "desk"`, "DRY-RUN")
	assert.Equal(t, removal, LastChange(t, c), "the preview has changed the zone")

	// The record returns with its owner, lease and comment.
	eider("undo --force " + removal)
	wantParts(eider("record list pc.zone.test"), original)
	wantParts(eider("changes --limit 2"), "(undone)")
	wantParts(eider("undo --force "+removal), "UNCHANGED")

	// An RRset that has changed again is left out.
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	both := `{"ops":[{"do":"add","name":"a.zone.test.","type":"A","records":["192.0.2.1"]},` +
		`{"do":"replace","name":"pc.zone.test.","type":"TXT","ttl":60,"records":["\"1\""]}]}`
	a.CheckOwnerRequests(OwnerRequest{Rule: "two RRsets", Method: "POST", Path: "/eider/v1/changes", Body: both, Status: 200, Want: ""})
	partly := LastChange(t, c)
	eider("record add --owner git a.zone.test A 192.0.2.1")

	out, err := c.Run("undo", partly, "-c", c.Config)
	exit := new(exec.ExitError)
	require.ErrorAs(t, err, &exit)
	assert.Equal(t, 3, exit.ExitCode())
	wantParts(out+eider("changes"), "changed again: a.zone.test A", "(partly undone)")

	// The deletion of a zone can be undone.
	eider("zone delete zone.test")
	eider("undo " + LastChange(t, c))
	wantParts(eider("record list pc.zone.test"), original)
}

func TestStatusReportsPartlyUndoneChange(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	out := Run(t, c, "record", "set", "new.zone.test", "A", "192.0.2.1", "--confirm", "1h")
	id := regexp.MustCompile(`confirm ([0-9a-f]{8})`).FindStringSubmatch(out)[1]
	Run(t, c, "record", "add", "--owner", "git", "new.zone.test", "A", "192.0.2.1")
	out, err := c.Run("confirm", "--undo", id, "-c", c.Config)
	assert.ErrorContains(t, err, "exit status 3", "%v, want exit status 3: %s", err, out)
	warning := "change " + id + " was not confirmed and only partly undone"
	out = Run(t, c, "cluster", "status")
	assert.Contains(t, out, warning, "the status lacks the change")
	assert.Contains(t, out, "new.zone.test A", "the status lacks the change")
	Run(t, c, "confirm", id)
	assert.NotContains(t, Run(t, c, "cluster", "status"), warning, "the status has the confirmed change")
}

func TestLimitedWriterUndoesOnlyItsOwnChanges(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	limited := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "k8s", "rules")}
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "k8s", "--allow", "update", "--own")
	undo := func(number string) string { return "/eider/v1/changes/" + number + "/undo" }
	Run(t, c, "record", "add", "admin.zone.test", "A", "192.0.2.9")
	limited.CheckOwnerRequests(
		OwnerRequest{"a change of others", "POST", undo(LastChange(t, c)), "", 404, "not in the history"},
		OwnerRequest{"a lease", "POST", "/eider/v1/changes?expires=1h", AddressStep("add", "app", "192.0.2.1"), 200, ""},
	)
	original := Run(t, c, "record", "list", "app.zone.test")
	limited.CheckOwnerRequests(OwnerRequest{"a removal", "POST", "/eider/v1/changes", AddressStep("remove", "app", "192.0.2.1"), 200, ""})
	removal := LastChange(t, c)
	Run(t, c, "record", "add", "app.zone.test", "TXT", "taken")
	limited.CheckOwnerRequests(OwnerRequest{"a name that is taken", "POST", undo(removal), "", 409, "changed again"})
	Run(t, c, "record", "remove", "app.zone.test", "TXT")
	limited.CheckOwnerRequests(OwnerRequest{"its own change", "POST", undo(removal), "", 200, `"owned_by":"token:k8s"`})
	assert.Equal(t, original, Run(t, c, "record", "list", "app.zone.test"))
}
