package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
)

const (
	// currentWordVariable is the environment variable in which completion scripts pass the current
	// word.
	currentWordVariable = "EIDER_WORD"
	// completionTimeout limits how long the Tab key blocks.
	completionTimeout = time.Second
	// maxCompletions limits the output; another letter narrows it down.
	maxCompletions = 1000
)

// safeZoneName matches names that are safe to complete: bash expands the words it receives, so a
// zone name could otherwise run commands in the shell of another user.
var safeZoneName = regexp.MustCompile(`^[A-Za-z0-9._/-]+$`)

// setCompletion makes a command complete its flags, and zone names where they are expected. For
// everything else the shell completes files.
func setCompletion(cmd *cli.Command) {
	first, _, _ := strings.Cut(strings.Trim(cmd.ArgsUsage, "[]"), " ")
	argument := first == "ZONE" || first == "OWNER"
	asks := hasFlag(cmd.Flags, "socket")
	if len(cmd.Subcommands) > 0 || cmd.BashComplete != nil {
		return
	}
	flags := cli.DefaultCompleteWithFlags(cmd)
	cmd.BashComplete = func(c *cli.Context) {
		last := ""
		if len(os.Args) > 2 { // cli reads the arguments in the same way
			last = os.Args[len(os.Args)-2]
		}
		switch {
		case asks && last == "--zone":
			completeZones(c)
		case strings.HasPrefix(last, "-"):
			flags(c)
		case asks && argument && c.NArg() == 0:
			completeZones(c)
		}
	}
}

// completeZones prints the zone names that start with the current word. It prints nothing if no
// node responds.
func completeZones(c *cli.Context) {
	ctx, cancel := context.WithTimeout(c.Context, completionTimeout)
	defer cancel()
	c.Context, c.App.Reader = ctx, strings.NewReader("") // never prompt for a token during completion
	node, err := connect(c)
	if err != nil {
		return
	}
	defer node.Close()
	word, left := os.Getenv(currentWordVariable), maxCompletions
	_, _ = node.Zones(ctx, func(z client.ZoneInfo) error {
		name := z.Zone
		if !strings.HasPrefix(name, word) || !safeZoneName.MatchString(name) {
			return nil
		}
		if left--; left < 0 {
			return context.Canceled
		}
		_, err := fmt.Fprintln(c.App.Writer, name)
		return err
	})
}
