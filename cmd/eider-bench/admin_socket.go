package main

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// adminConn is a connection to a node's admin socket.
type adminConn struct {
	conn net.Conn
	in   *bufio.Reader
}

func dialAdmin(n *eidertest.Node) (*adminConn, error) {
	conn, err := net.DialTimeout("unix", n.Socket, 2*time.Second)
	if err != nil {
		return nil, err
	}
	return &adminConn{conn, bufio.NewReader(conn)}, nil
}

func (c *adminConn) line(text string) (string, error) {
	if err := c.conn.SetDeadline(time.Now().Add(eidertest.Patience)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(c.conn, text); err != nil {
		return "", err
	}
	answer, err := c.in.ReadString('\n')
	return strings.TrimSuffix(answer, "\n"), err
}

// change sends a line, and expects OK.
func (c *adminConn) change(text string) error {
	answer, err := c.line(text)
	if err == nil && !strings.HasPrefix(answer, "OK") {
		return fmt.Errorf("%s: %s", text, answer)
	}
	return err
}
