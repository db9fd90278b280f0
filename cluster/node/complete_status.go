package node

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

// The ordinary status of a node lists only the first zones that have each problem. Alerts and the
// list of the zones with a problem need all of them. The *complete status* has these lists without
// a limit.

// completeStatusRequest starts a request for a status with all problems of some codes, which follow,
// separated by spaces. The response is JSON, compressed with gzip to fit into one message.
const completeStatusRequest = 'c'

const (
	// completeStatusTimeout limits such a request. It is below the interval at which alerts poll.
	completeStatusTimeout = 5 * time.Second
	// maxCompleteStatus limits the size of the decompressed response in bytes.
	maxCompleteStatus = 256 << 20
)

// completeStatus returns the complete status of this node. If code is that of a finding about
// records, it also examines the zones that the leader's scan has not reached.
func (sr *statusReporter) completeStatus(code string) (monitor.NodeStatus, error) {
	st, err := sr.admin().CompleteStatus(code)
	if err != nil {
		return st, err
	}

	st.Conditions = sr.conditions.current()
	if st.Conditions.FailedJobs[conditionsJob] != "" {
		return st, errors.New("it has not finished checking its zones")
	}
	return st, nil
}

// requestCompleteStatus returns the status of a member with all problems of some codes.
func (sr *statusReporter) requestCompleteStatus(ctx context.Context, id string, codes []string) (st monitor.NodeStatus, _ error) {
	c := sr.raft.get()
	if c == nil {
		return st, errStarting
	}
	if id == sr.settings.Node.ID {
		own, err := sr.completeStatus("")
		return monitor.Shorten(own, codes...), err
	}

	ctx, cancel := context.WithTimeout(ctx, completeStatusTimeout)
	defer cancel()
	response, err := c.Request(ctx, id, append([]byte{completeStatusRequest}, strings.Join(codes, " ")...))
	if err != nil {
		return st, err
	}

	text, err := gzip.NewReader(bytes.NewReader(response))
	if err != nil {
		return st, err
	}
	err = json.NewDecoder(io.LimitReader(text, maxCompleteStatus)).Decode(&st)
	return st, err
}

// answerCompleteStatus answers a completeStatusRequest.
func (sr *statusReporter) answerCompleteStatus(codes string) ([]byte, error) {
	st, err := sr.completeStatus("")
	if err != nil {
		return nil, err
	}

	var response bytes.Buffer
	text := gzip.NewWriter(&response)
	if err := json.NewEncoder(text).Encode(monitor.Shorten(st, strings.Fields(codes)...)); err != nil {
		return nil, err
	}
	err = text.Close()
	return response.Bytes(), err
}
