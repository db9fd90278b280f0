package backupcmd

import (
	"bufio"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// fileOrInput describes the argument of the commands that read a backup.
const fileOrInput = "FILE, or - for standard input"

// verifyArgument reads and verifies the backup that the argument names. The caller closes it.
func verifyArgument(c *cli.Context) (*backup.File, error) {
	switch path := c.Args().First(); {
	case path != "-":
		return backup.Verify(path, "")
	case c.String("token-file") == "-":
		return nil, cmdline.Errorf(c, "the backup and the token cannot both come from standard input; put one of them into a file")
	}

	in := bufio.NewReader(c.App.Reader)
	if output.IsTerminal(c.App.Reader) || isEmpty(in) {
		return nil, cmdline.Errorf(c,
			"standard input has no backup; add < FILE, and give kubectl exec or podman exec the option -i without -t")
	}
	return backup.VerifyStream(in, "on standard input", "")
}

func isEmpty(in *bufio.Reader) bool {
	_, err := in.Peek(1)
	return err != nil
}
