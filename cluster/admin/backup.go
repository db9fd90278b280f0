package admin

import (
	"context"
	"io"
)

// BackupType is the Content-Type of a backup.
const BackupType = "application/vnd.eider.backup"

// Backup writes a backup of the node's data to w. Its checksum shows whether it is complete.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	_, err := c.copyBody(ctx, v1Backup, nil, "the backup", w)
	return err
}
