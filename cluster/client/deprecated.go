package client

import (
	"context"
	"net"
	"time"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Deprecated: Use Preview.
func (c *Client) Try(ctx context.Context, change record.Change) (record.Result, error) {
	return c.Preview(ctx, change)
}

// Deprecated: Use WithLevel.
func (c *Client) At(l Level) *Client { return c.WithLevel(l) }

// Deprecated: Use DialLines.
func (c *Client) Lines(ctx context.Context) (net.Conn, error) { return c.DialLines(ctx) }

// Deprecated: Use AddTokenWithOptions.
func (c *Client) MakeToken(ctx context.Context, in accounts.NewToken, lifetime time.Duration) (accounts.NewToken, error) {
	return c.AddTokenWithOptions(ctx, in, lifetime)
}

// Deprecated: Use AddUser.
func (c *Client) AddPerson(ctx context.Context, name string, role tokens.Role) (accounts.NewUser, error) {
	return c.AddUser(ctx, name, role)
}

// Deprecated: Use ResetUser.
func (c *Client) ResetPerson(ctx context.Context, name string) (accounts.NewUser, error) {
	return c.ResetUser(ctx, name)
}

// Deprecated: Use RemoveUser.
func (c *Client) RemovePerson(ctx context.Context, name string) (Changed, error) {
	return c.RemoveUser(ctx, name)
}

// Deprecated: Use Users.
func (c *Client) People(ctx context.Context) ([]tokens.User, error) { return c.Users(ctx) }

// Deprecated: Use ConfirmDS.
func (c *Client) SawDS(ctx context.Context, apex record.Name, parent DSSeen) ([]signer.Status, error) {
	return c.ConfirmDS(ctx, apex, parent)
}

// Deprecated: Use RollbackWithOptions.
func (c *Client) RollbackMarked(
	ctx context.Context, apex record.Name, serial uint32, options operator.ChangeOptions,
) (ChangeResult, error) {
	return c.RollbackWithOptions(ctx, apex, serial, options)
}

// Deprecated: Use GeneratedRecords.
func (c *Client) Made(ctx context.Context, apex record.Name) (generated draft.Generated, err error) {
	return c.GeneratedRecords(ctx, apex)
}

// Deprecated: Use DeletedZones.
func (c *Client) Deleted(ctx context.Context, each func(history.DeletedZone) error) (index uint64, err error) {
	return c.DeletedZones(ctx, each)
}

// Deprecated: Use MemberResult.
type Done = MemberResult

// Deprecated: Use ChangeResult.
type ChangeDone = ChangeResult

// Trials is the former name of UnconfirmedChanges.
//
// Deprecated: Use UnconfirmedChanges.
func (c *Client) Trials(ctx context.Context) ([]UnconfirmedChange, error) {
	return c.UnconfirmedChanges(ctx)
}

// EndTrial is the former name of EndUnconfirmed.
//
// Deprecated: Use EndUnconfirmed.
func (c *Client) EndTrial(ctx context.Context, id string, undo bool) (ChangeResult, error) {
	return c.EndUnconfirmed(ctx, id, undo)
}

// Trial is the former name of UnconfirmedChange.
//
// Deprecated: Use UnconfirmedChange.
type Trial = UnconfirmedChange
