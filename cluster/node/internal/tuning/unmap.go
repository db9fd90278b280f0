package tuning

import "time"

// UnmapUnusedPages removes the pages of the executable from the resident set of a witness. It
// repeats that for the lifetime of the process, since rarely used code maps its pages again.
func UnmapUnusedPages() {
	for ; ; time.Sleep(10 * time.Second) {
		unmapStartupPages()
	}
}
