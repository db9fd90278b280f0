package invitation

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

const dialTimeout = 10 * time.Second

var errOtherServer = errors.New("the key of the node does not match the token")

// Client uses a token on behalf of one host.
type Client struct {
	Token Token
	Claim string // random; the host must store it before Fetch, to be able to repeat that

	dial func(ctx context.Context, network, address string) (net.Conn, error) // nil: the system's
}

// Preview describes the invitation, which stays open to other hosts.
func (c Client) Preview(ctx context.Context) (Preview, error) {
	r, err := c.call(ctx, stepPreview)
	return r.Preview, err
}

// Fetch claims the invitation, has the node admitted, and returns its files.
func (c Client) Fetch(ctx context.Context) ([]byte, error) {
	r, err := c.call(ctx, stepFetch)
	if err != nil {
		return nil, err
	}
	files, err := c.Token.fileCipher().Open(nil, nil, r.Files, nil)
	if err != nil {
		return nil, fmt.Errorf("decrypt the files of the invitation: %w; %s", err, inviteAgain)
	}
	return files, nil
}

// Confirm makes the token worthless.
func (c Client) Confirm(ctx context.Context) error {
	_, err := c.call(ctx, stepConfirm)
	return err
}

func (c Client) call(ctx context.Context, step string) (response, error) {
	r, err := c.exchange(ctx, request{step, c.Claim})
	var op *net.OpError
	switch isAlert := errors.As(err, &op) && op.Op == "remote error"; { // crypto/tls does not export a type for it
	case isAlert || errors.Is(err, errOtherServer):
		return r, fmt.Errorf("the node at %s does not know this invitation: it has restarted, or the token is from another cluster; %s",
			c.Token.address, inviteAgain)
	case err != nil:
		return r, fmt.Errorf("cannot reach the inviting node at %s: %w; if a firewall blocks that port, open it and repeat the command; "+
			"if the node has stopped, %s", c.Token.address, err, inviteAgain)
	case r.Error != "":
		return r, errors.New(r.Error)
	}
	return r, nil
}

func (c Client) exchange(ctx context.Context, req request) (r response, err error) {
	conf, err := pinnedConfig(c.Token.clientKey(), func(peer ed25519.PublicKey) error {
		if pinOf(peer) != c.Token.pin {
			return errOtherServer
		}
		return nil
	})
	if err != nil {
		return r, err
	}
	if c.dial == nil {
		c.dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	raw, err := c.dial(ctx, "tcp", c.Token.address)
	if err != nil {
		return r, err
	}
	defer raw.Close()
	raw.SetDeadline(time.Now().Add(exchangeTimeout))
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn := tls.Client(raw, conf)
	sendErr := json.NewEncoder(conn).Encode(req) // after a failure, the read returns the alert that explains it
	if err := json.NewDecoder(io.LimitReader(conn, 2*MaxSize)).Decode(&r); err != nil {
		return r, err
	}
	return r, sendErr
}
