package restore

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

const (
	rescueDirPattern = "newer-zones-*"
	scriptName       = "apply.sh"
	// maxFileName leaves room for the additions of a temporary file within 255 bytes.
	maxFileName = 200
)

// scriptFormat takes the working directory, the program and the commands. The working directory may
// select the cluster.
const scriptFormat = `#!/bin/sh
# Applies the zones that a restore has saved from secondaries, since they were newer than its backup.
# This reverts later changes to these zones. Options such as --dry-run are passed to each command.
dir=$(cd "$(dirname "$0")" && pwd) && cd %s || exit
status=0
eider() { %s "$@" || status=1; }

%s
exit $status
`

// createRescueDir creates a private directory in the working directory or, failing that, next to the backup.
func (r *rescueSteps) createRescueDir() (string, error) {
	var failures []string
	for _, parent := range []string{".", filepath.Dir(r.path)} {
		dir, err := os.MkdirTemp(parent, rescueDirPattern)
		if err != nil {
			failures = append(failures, err.Error())
			continue
		}

		if err := atomicfile.SyncDir(parent); err != nil {
			return "", err
		}
		return filepath.Abs(dir)
	}
	return "", errors.New(strings.Join(failures, "; ") + "; run the command in a writable directory")
}

// saveCopy writes a newer copy to a file, and notes the commands that apply it.
func (r *rescueSteps) saveCopy(c *zoneCopy, content *draft.Content) (err error) {
	if r.rescueDir == "" {
		if r.rescueDir, err = r.createRescueDir(); err != nil {
			return err
		}
	}

	apex := c.zone.Apex
	name := url.QueryEscape(apex.Lower().String()) + "zone"
	if len(name) > maxFileName {
		name = fmt.Sprintf("zone-%d", len(r.newer.Saved))
	}
	err = atomicfile.Replace(filepath.Join(r.rescueDir, name), 0o600, func(w io.Writer) error {
		return zonefile.Format(w, apex, draft.SOAFirst(content.RRsets()))
	})
	if err != nil {
		return err
	}
	r.newer.Saved = append(r.newer.Saved, apex.String())

	// The forward zones must first generate their automatic PTR records, which would otherwise count as manual.
	commands := &r.forwardCommands
	if apex.In(record.Root.Below("arpa")) {
		commands = &r.reverseCommands
	}
	commands.WriteString(r.commandsFor(c, content, name))
	return nil
}

// commandsFor returns the lines of the script for a saved copy. It warns if they do not suffice.
func (r *rescueSteps) commandsFor(c *zoneCopy, content *draft.Content, file string) string {
	zone := c.zone
	options := suggest.Options(strings.TrimSpace(string(r.out.Connection) + ` "$@"`))
	replace := suggest.Command("eider zone replace --from-transfer --force=owner --lenient %v %v", options, zone.Apex) +
		` "$dir"/` + suggest.Word(file) + "\n"

	switch {
	case r.setting(zone, record.ZoneSecondary) != nil:
		return "# This zone follows a primary. If you had promoted it, do that again, and then run:\n# " + replace
	case c.isView:
		r.out.Noticef("restore: warning: the script does not apply the newer copy of %s, since secondary %s has the records of a view; "+
			"compare that file with `%s`", zone.Apex, c.at, suggest.Command("eider zone dump %v", zone.Apex))
		return "# This copy has the records of a view, which all clients would get:\n# " + replace
	case zone.isSignedHere() || zone.plan.signing == losesSignatures || len(content.AtApex(record.TypeSOA).Sigs) == 0:
		return replace
	case !r.wasSigned(zone):
		r.out.Noticef("restore: warning: %s was first signed after the backup, and becomes unsigned; %s", zone.Apex, removeDSAdvice)
	}
	return replace
}

// finishRescue writes the script and names the directory, before an interruption of the restore can prevent it.
func (r *rescueSteps) finishRescue() error {
	if len(r.newer.Saved) == 0 {
		return nil
	}

	workDir, err := os.Getwd()
	if err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}

	path := filepath.Join(r.rescueDir, scriptName)
	text := fmt.Sprintf(scriptFormat, suggest.Word(workDir), suggest.Word(program), r.forwardCommands.String()+r.reverseCommands.String())
	if err := atomicfile.Write(path, []byte(text), 0o700); err != nil {
		return fmt.Errorf("write the script for the newer copies of secondaries: %w", err)
	}

	r.newer.Script = path
	r.out.Noticef("restore: warning: secondaries have newer copies of %s than the backup (%s); saved them in %s",
		phrase.Count(len(r.newer.Saved), "zone"), phrase.ListFirst(r.newer.Saved, maxNamedZones, " "), r.rescueDir)
	return nil
}

// printRescueAdvice prints the next steps for newer copies.
func (r *rescueSteps) printRescueAdvice() {
	if r.newer.Script != "" {
		command := r.out.Sudo + "sh " + suggest.Word(r.newer.Script)
		r.out.Noticef("restore: the changes since the backup are not applied yet; review them with `%[1]s --dry-run`, "+
			"and apply them with `%[1]s`", command)
	}
	if skipped := r.newer.Skipped; len(skipped) > 0 {
		r.out.Noticef("restore: skipped %s (%s), so that secondaries keep their newer copies; remove the cause and run `%s`, "+
			"or copy the zone files from the secondaries and add --overwrite-newer; "+
			"see reference/faults.md#newer-zones-that-a-restore-cannot-save",
			phrase.Count(len(skipped), "zone"), phrase.ListFirst(skipped, maxNamedZones, " "), r.commandFor(r.unfinishedZones()))
	}
}

// unfinishedZones returns the skipped zones, and the selected catalogs that are held back because of them.
func (r *rescueSteps) unfinishedZones() []record.Name {
	zones := map[record.Name]bool{}
	for apex, reason := range r.skippedZones {
		if reason != newerCopyIsKept {
			continue
		}

		zones[apex] = true
		member, err := record.DecodeMember(r.setting(r.savedZones[apex], record.ZoneMember))
		if err == nil && r.savedZones[member.Catalog] != nil {
			zones[member.Catalog] = true
		}
	}
	return slices.Sorted(maps.Keys(zones))
}
