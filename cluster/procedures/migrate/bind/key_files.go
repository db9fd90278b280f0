package bind

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// A key directory collects the files of all keys that a zone ever had. Those of retired keys may be
// unreadable or have an unsupported algorithm, so a key is parsed only if it is published.

const (
	privateSuffix = ".private"
	stateSuffix   = ".state"
	// timeLayout is the format of the times in key files, which are in UTC.
	timeLayout = "20060102150405"
)

// keyDirectory finds the key files of one zone.
type keyDirectory struct {
	path string
	apex record.Name
}

func (r *reader) keyDirectory(apex record.Name, in *scope) keyDirectory {
	if s := in.find("key-directory"); s != nil {
		return keyDirectory{r.Files.Path(r.dir, s.text(1)), apex}
	}
	return keyDirectory{r.dir, apex}
}

// privateFiles returns the paths of the K*.private files.
func (d keyDirectory) privateFiles() []string {
	// In the file names from `eider dnssec export` of earlier releases, a slash is escaped as \047.
	exported := "K" + strings.ReplaceAll(d.apex.Lower().String(), "/", `\047`)

	for _, prefix := range slices.Compact([]string{dnssec.BINDPrefix(d.apex), exported}) {
		paths, _ := filepath.Glob(escapeGlob(filepath.Join(d.path, prefix)) + "+*" + privateSuffix) // the pattern is valid
		if len(paths) > 0 {
			return paths
		}
	}
	return nil
}

// keys returns the DNSSEC keys of the zone from its key files ([plan.Zone.Keys]). published is the
// RDATA of the zone's DNSKEY records, and selects the keys. If it is empty, keys returns those that
// are published according to their files.
func (d keyDirectory) keys(published [][]byte) (keys []dnssec.Key, err error) {
	paths := d.privateFiles()
	if len(paths) == 0 {
		return nil, fmt.Errorf("no file %s+*%s in %s: %w", dnssec.BINDPrefix(d.apex), privateSuffix, d.path, fs.ErrNotExist)
	}

	now := time.Now()
	for _, path := range paths {
		if len(published) > 0 && !mayBeAmong(path, published) {
			continue
		}

		state := readKeyState(path, now)
		if len(published) == 0 && !state.isPublished {
			continue
		}

		key, err := plan.ReadZoneKey(path, d.apex, published)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if !state.isActive {
			key.Signs &^= dnssec.SignsZone
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// mayBeAmong reports whether the name of a key file, which ends with the algorithm and the key tag,
// matches a published key.
func mayBeAmong(path string, published [][]byte) bool {
	var algorithm uint8
	var tag uint16

	// The name of the zone has no plus sign, since BIND escapes it.
	_, numbers, _ := strings.Cut(filepath.Base(path), "+")
	if _, err := fmt.Sscanf(numbers, "%d+%d"+privateSuffix, &algorithm, &tag); err != nil {
		return false // a copy with another name, which named ignores, too
	}
	return plan.IsPublished(published, algorithm, tag)
}

// keyState is the use of a key according to its files.
type keyState struct {
	isPublished bool
	isActive    bool // the key signs the zone, provided that it is a ZSK
}

// readKeyState returns the state of the key with this K*.private file.
func readKeyState(path string, now time.Time) keyState {
	// With dnssec-policy, the times are only a schedule, which a missing DS record may have delayed.
	states := readKeyFields(strings.TrimSuffix(path, privateSuffix) + stateSuffix)
	if states["DNSKEYState"] != "" {
		isPresent := func(state string) bool { return state == "rumoured" || state == "omnipresent" }
		return keyState{isPublished: isPresent(states["DNSKEYState"]), isActive: isPresent(states["ZRRSIGState"])}
	}

	times := readKeyFields(path)
	hasPassed := func(event string) bool {
		at, err := time.Parse(timeLayout, times[event])
		return err == nil && !at.After(now)
	}

	// Keys from before BIND 9.7 have no times, and are in use. A later one without them is unused.
	hasTimes := times["Created"] != "" || times["Publish"] != "" || times["Activate"] != ""
	isActivated := hasPassed("Activate") || !hasTimes
	return keyState{
		isPublished: (hasPassed("Publish") || isActivated) && !hasPassed("Delete"),
		isActive:    isActivated && !hasPassed("Inactive"),
	}
}

// readKeyFields reads the lines NAME: VALUE of a key file, and returns the first word of each value
// by its name. If the file is unreadable, the map is empty. The key then counts as published, and
// parsing it reports the error.
func readKeyFields(path string) map[string]string {
	content, _ := usertext.ReadFile(path, dnssec.MaxKeyFile)

	fields := make(map[string]string)
	for line := range strings.Lines(string(content)) {
		name, value, _ := strings.Cut(line, ":")
		if words := strings.Fields(value); len(words) > 0 {
			fields[name] = words[0]
		}
	}
	return fields
}

// escapeGlob escapes the glob metacharacters in text.
func escapeGlob(text string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(text)
}
