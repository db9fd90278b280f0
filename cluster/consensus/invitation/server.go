package invitation

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"
)

// maxEntries is the number of invitations of a node. Those that have ended stay until their place is
// needed, so that a refusal can name the reason.
const maxEntries = 128

const inviteAgain = "get a new token with `eider cluster invite` on a member"

var errUnknownToken = errors.New("the client has no token of an invitation of this node")

// Server keeps the invitations of a node in memory. The zero value is ready for concurrent use.
type Server struct {
	mu      sync.Mutex
	conf    *tls.Config // nil until the first invitation
	key     ed25519.PublicKey
	entries []*entry // oldest first
}

type entry struct {
	offer       Offer
	admit       admitFunc
	state       State
	deadline    time.Time // on the monotonic clock
	timer       *time.Timer
	claim, from string
}

// admitFunc is called each time before the host at an IP address gets the files. An error withholds them.
type admitFunc func(ctx context.Context, from string) error

func (e *entry) hasEnded() bool { return e.state != Open && e.state != Claimed }

func (e *entry) end(state State) {
	if !e.hasEnded() {
		e.timer.Stop()
		e.state = state
		e.offer = Offer{Terms: e.offer.Terms, ClientKey: e.offer.ClientKey}
		e.admit = nil
	}
}

// Check returns an error if the offer is malformed.
func (o *Offer) Check() error {
	switch {
	case !slices.Contains([]Role{Voter, NonVoter, Witness, Member}, o.Role):
		return fmt.Errorf("unknown role %.20q; valid roles: voter, non-voter, witness, member", o.Role)
	case o.Lifetime <= 0 || o.Lifetime > MaxLifetime:
		return fmt.Errorf("an invitation cannot be valid for %v; the maximum is %v", o.Lifetime, MaxLifetime)
	case len(o.ClientKey) != ed25519.PublicKeySize || len(o.Files) == 0:
		return errors.New("the invitation lacks its key or its files; create it with `eider cluster invite`")
	}
	return nil
}

// Add opens an invitation that has passed Check, and returns the public key of the server.
func (s *Server) Add(o Offer, admit admitFunc) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.conf == nil {
		public, private, err := ed25519.GenerateKey(nil)
		if err != nil {
			return nil, err
		}
		if s.conf, err = pinnedConfig(private, s.verify); err != nil {
			return nil, err
		}
		s.key = public
	}

	if len(s.entries) == maxEntries {
		i := slices.IndexFunc(s.entries, (*entry).hasEnded)
		if i < 0 {
			return nil, fmt.Errorf("this node has %d open invitations; cancel some, or wait until they expire", maxEntries)
		}
		s.entries = slices.Delete(s.entries, i, i+1)
	}

	e := &entry{offer: o, admit: admit, state: Open, deadline: time.Now().Add(o.Lifetime)}
	e.timer = time.AfterFunc(o.Lifetime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		e.end(Expired)
	})
	s.entries = append(s.entries, e)
	return s.key, nil
}

// List returns the invitations that have not ended, without their Inviter.
func (s *Server) List() (list []Invitation) {
	var checks []func() error
	s.mu.Lock()
	for _, e := range s.entries {
		if !e.hasEnded() {
			list = append(list, e.status())
			checks = append(checks, e.offer.Verify)
		}
	}
	s.mu.Unlock() // the checks take locks of the node
	for i, verify := range checks {
		if list[i].State == Open && verify != nil && verify() != nil {
			list[i].State = Outdated
		}
	}
	return list
}

// Cancel ends the invitations for a node, and returns their previous status.
func (s *Server) Cancel(id string) (list []Invitation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if !e.hasEnded() && e.offer.ID == id {
			list = append(list, e.status())
			e.end(Canceled)
		}
	}
	return list
}

func (e *entry) status() Invitation {
	return Invitation{Terms: e.offer.Terms, State: e.state, SecondsLeft: int(time.Until(e.deadline).Seconds()), ClaimedFrom: e.from}
}

// ConfigFor is a tls.Config.GetConfigForClient. It returns nil for clients of other protocols.
func (s *Server) ConfigFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if !slices.Contains(hello.SupportedProtos, Protocol) {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conf == nil {
		return nil, errUnknownToken
	}
	return s.conf, nil
}

func (s *Server) verify(client ed25519.PublicKey) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.find(client) == nil {
		return errUnknownToken
	}
	return nil
}

func (s *Server) find(client ed25519.PublicKey) *entry {
	for _, e := range s.entries {
		if bytes.Equal(e.offer.ClientKey, client) {
			return e
		}
	}
	return nil
}

// Serve answers the request on a connection that has completed its handshake. The caller closes it.
func (s *Server) Serve(conn *tls.Conn) {
	var req request
	if json.NewDecoder(io.LimitReader(conn, maxRequest)).Decode(&req) != nil || req.Claim == "" {
		return
	}
	conn.SetDeadline(time.Now().Add(exchangeTimeout))
	from, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	r, err := s.answer(peerKey(conn.ConnectionState()), req, from)
	if err != nil {
		r = response{Error: err.Error()}
	}
	_ = json.NewEncoder(conn).Encode(r) // the host may repeat its request
}

func (s *Server) answer(client ed25519.PublicKey, req request, from string) (response, error) {
	e, err := s.advance(client, req, from)
	if err != nil || req.Step != stepFetch {
		return response{Preview: Preview{e.offer.Terms, e.offer.Config, time.Now(), e.offer.Cluster}}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), admitTimeout)
	defer cancel()
	if err := e.admit(ctx, from); err != nil {
		return response{}, err
	}
	e, err = s.advance(client, req, from) // it may have ended during the admission
	return response{Files: e.offer.Files}, err
}

// advance applies a request to the state of its invitation, and returns a copy of that.
func (s *Server) advance(client ed25519.PublicKey, req request, from string) (entry, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.find(client)
	if e == nil {
		return entry{}, errUnknownToken
	}
	refusal := ""
	switch {
	case req.Step == stepConfirm && req.Claim == e.claim:
		e.end(Used)
	case e.state == Expired:
		refusal = "has expired"
	case e.state == Canceled:
		refusal = "was canceled, or replaced by a newer one"
	case e.state == Used, e.state == Claimed && req.Claim != e.claim:
		refusal = "was already used, by the host at " + e.from
	case req.Step == stepFetch:
		e.state = Claimed
		e.claim = req.Claim
		e.from = from
	case req.Step != stepPreview:
		refusal = "does not allow this request"
	}
	if refusal != "" {
		return entry{}, fmt.Errorf("the invitation for node %s %s; %s", e.offer.ID, refusal, inviteAgain)
	}
	return *e, nil
}
