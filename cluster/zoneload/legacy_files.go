package zoneload

import (
	"io"
	"os"
	"slices"

	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/text"
)

// HasLegacyFile reports whether an argument of FindSources names a file in the legacy format. It
// does not search directories, and does not read pipes, whose content would be lost.
func HasLegacyFile(args []string) bool {
	var f finder
	for _, arg := range args {
		if info, err := os.Stat(arg); err != nil || !info.IsDir() {
			f.add(arg)
		}
	}
	return slices.ContainsFunc(f.Sources, func(src Source) bool {
		if src.content != nil {
			return false
		}
		head, err := readHead(src.Path)
		return err == nil && zonefile.Detect(head, src.Origin) == zonefile.Legacy
	})
}

// readHead returns the start of a file, from which its format can be detected.
func readHead(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(text.NewReader(file), zonefile.DetectWindow))
}
