package bind

import (
	"cmp"
	"errors"
	"os"
	"os/exec"

	"github.com/eider-dns/eider/cluster/takeover/plan"
)

// nzdProgram converts BIND's database of added zones to text.
const nzdProgram = "named-nzd2nzf"

// addedZones returns the zones created by `rndc addzone`, from the .nzd database or the .nzf file.
func (r *reader) addedZones(in *scope) (zones []scopedZone, err error) {
	if v := in.value("allow-new-zones"); v != "yes" && v != "true" && v != "1" {
		return nil, nil
	}
	dir := r.dir
	if other := in.find("new-zones-directory"); other != nil {
		dir = r.Files.Path(r.dir, other.text(1))
	}
	base := r.Files.Path(dir, cmp.Or(r.View, "_default"))
	path := base + ".nzf"
	text, err := r.Files.Read(path)
	if _, statErr := os.Stat(base + ".nzd"); statErr == nil {
		path = base + ".nzd"
		program, lookErr := plan.LookPath(nzdProgram)
		if lookErr != nil {
			r.plan.NotImported(plan.Location{File: path}, "install bind9-utils",
				"zones created by `rndc addzone`: reading their database requires %s, which is not installed", nzdProgram)
			return nil, nil
		}
		text, err = exec.Command(program, path).Output()
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	all, err := r.parse(path, text, 0)
	for i := range all {
		if all[i].name() == "zone" {
			zones = append(zones, scopedZone{&all[i], in})
		}
	}
	return zones, err
}
