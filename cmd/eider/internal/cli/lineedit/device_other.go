//go:build !linux && !darwin && !freebsd

package lineedit

import (
	"errors"
	"os"
	"time"
)

// device is never opened on this system. The console of Windows edits lines itself.
type device struct{}

func openDevice(*os.File) (*device, bool) { return nil, false }

func (*device) isForeground() bool          { return true }
func (*device) startEditing() (bool, error) { return false, errors.ErrUnsupported }
func (*device) stopEditing()                {}
func (*device) hasInput(time.Duration) bool { return false }
func (*device) read() ([]byte, error)       { return nil, errors.ErrUnsupported }

func stopJob() {}
