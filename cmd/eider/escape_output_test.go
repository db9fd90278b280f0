package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// Text and errors of all commands are escaped, but JSON is not.
func TestCommandsEscapeTextButNotJSON(t *testing.T) {
	const text, escaped = "a\u009bb", `a\194\155b`
	var stdout, stderr strings.Builder
	app := newApp(nil, &stdout, &stderr)
	app.Commands = append(app.Commands, command.Local(command.Other, "example", "", "", "", nil, func(c *cli.Context) error {
		output.Line(c, "%s", text)
		return errors.Join(output.JSON(c, text), errors.New(text))
	}))

	runApp(t.Context(), app, []string{"eider", "example"})

	line, encoded, _ := strings.Cut(stdout.String(), "\n")
	var decoded string
	require.NoError(t, json.Unmarshal([]byte(encoded), &decoded))
	assert.Equal(t, text, decoded)
	assert.Equal(t, escaped, line)
	assert.Contains(t, stderr.String(), escaped)
}
