package api

import (
	"archive/zip"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// exportBody lists the zones of an archive.
type exportBody struct {
	Zones []string `json:"zones"`
}

// getExports responds with an archive of all zones that match the query.
func getExports(c *endpoint.Call) error {
	match, err := newTextFilter(c.R.URL.Query().Get("q"))
	if err != nil {
		return err
	}
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	return writeArchive(c, view, func(yield func(record.Zone) bool) {
		for z := range view.Zones() {
			if match(z.Apex.String()) && !yield(z) {
				return
			}
		}
	})
}

// postExports responds with an archive of the given zones.
func postExports(c *endpoint.Call) error {
	var body exportBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	zones := make([]record.Zone, 0, len(body.Zones))
	for _, text := range body.Zones {
		apex, err := endpoint.ParseZoneID(text)
		if err != nil {
			return err
		}
		z, ok := record.ZoneAt(view, apex)
		if !ok {
			return endpoint.ZoneNotFound(apex)
		}
		zones = append(zones, z)
	}
	return writeArchive(c, view, slices.Values(zones))
}

// writeArchive sends a ZIP file with one zone file for each zone. It streams the zones, and keeps
// only the list of files in memory.
func writeArchive(c *endpoint.Call, view store.Reader, zones iter.Seq[record.Zone]) error {
	h := c.W.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", `attachment; filename="zones.zip"`)
	archive := zip.NewWriter(c)
	now := time.Now()
	names := map[string]bool{}
	for z := range zones {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: archiveFileName(z.Apex, names), Method: zip.Deflate, Modified: now})
		if err == nil {
			err = operator.DumpOf(view, z.Apex).Format(w, z.Apex, view.RRsets(z.ID, ""))
		}
		if err != nil {
			panic(http.ErrAbortHandler) // the client sees an incomplete body instead of an archive without some zones
		}
	}
	if err := archive.Close(); err != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// archiveFileName returns a file name for a zone that is valid on every operating system and not
// yet in names.
func archiveFileName(apex record.Name, names map[string]bool) string {
	name := strings.Map(func(r rune) rune {
		isLetter := r >= 'a' && r <= 'z'
		isDigit := r >= '0' && r <= '9'
		if isLetter || isDigit || strings.ContainsRune("-._", r) {
			return r
		}
		return '_'
	}, strings.TrimSuffix(apex.Lower().String(), "."))
	name = strings.TrimPrefix(name[:min(len(name), 200)], ".")
	if name == "" {
		name = "root"
	}

	unique := name + ".zone"
	for i := 2; names[unique]; i++ {
		unique = name + "-" + strconv.Itoa(i) + ".zone"
	}
	names[unique] = true
	return unique
}
