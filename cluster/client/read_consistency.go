package client

import (
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/eider-dns/eider/store/util/phrase"
)

// Consistency is the required recency of read data.
type Consistency string

// Consistency levels of reads.
const (
	Local        Consistency = "local"        // data of this node, even without a quorum
	Session      Consistency = "session"      // at least the data at a given index
	Linearizable Consistency = "linearizable" // all changes acknowledged before the read
)

// Level is the consistency level of a read. The zero value is Local.
type Level struct {
	Consistency Consistency
	Index       uint64        // minimum index for Session
	Wait        time.Duration // timeout for reaching the level; 0: the timeout of a change
}

// ParseLevel validates a consistency level. If only an index is given, the level is Session.
func ParseLevel(consistency string, index uint64, wait time.Duration) (Level, error) {
	l := Level{Consistency: Consistency(consistency), Index: index, Wait: wait}
	if consistency == "" {
		l.Consistency = Local
		if index > 0 {
			l.Consistency = Session
		}
	}
	switch l.Consistency {
	case Local, Linearizable:
		if index > 0 {
			return l, fmt.Errorf("an index requires level %s, not %s", Session, l.Consistency)
		}
	case Session:
		if index == 0 {
			return l, fmt.Errorf("level %s requires an index, which is part of each response", Session)
		}
	default:
		return l, fmt.Errorf("invalid level %q; valid levels: %s, %s, %s", phrase.Truncate(consistency), Local, Session, Linearizable)
	}
	return l, nil
}

func (l Level) setParams(q url.Values) {
	if l.Consistency == "" || l.Consistency == Local {
		return
	}
	q.Set("consistency", string(l.Consistency))
	if l.Index > 0 {
		q.Set("index", strconv.FormatUint(l.Index, 10))
	}
	if l.Wait > 0 {
		q.Set("timeout", min(l.Wait, MaxTimeout).Round(time.Millisecond).String())
	}
}
