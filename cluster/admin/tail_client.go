package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// Tail passes each observed query to each and returns the last summary. If ctx is done early, it
// returns no error.
func (c *Client) Tail(ctx context.Context, t Tail, each func(TailQuery) error) (sum TailSummary, err error) {
	resp, err := c.openStream(ctx, v1Tail.Route, t.params())
	if isUnknownRoute(err) {
		return sum, errors.New("this node runs an older release that cannot show queries; use an upgraded node")
	}
	if err != nil {
		return sum, err
	}
	defer resp.Body.Close()
	return readTail(ctx, resp.Body, each)
}

// readTail reads the output of Observer.Stream. It passes each query to each and returns the last
// summary. If ctx is done early, it returns no error.
func readTail(ctx context.Context, r io.Reader, each func(TailQuery) error) (sum TailSummary, err error) {
	for in := json.NewDecoder(r); !sum.End; {
		var line struct {
			TailQuery
			tailLine
		}
		if err := in.Decode(&line); err != nil {
			if ctx.Err() != nil {
				return sum, nil
			}
			return sum, fmt.Errorf("the node's response was interrupted: %w", err)
		}
		if line.Summary != nil {
			sum = *line.Summary
		} else if err := each(line.TailQuery); err != nil {
			return sum, err
		}
	}
	return sum, nil
}
