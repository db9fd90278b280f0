package nodecmd

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cluster/node/narration"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

const (
	// serviceVariable is set in the container image.
	serviceVariable = "EIDER_SERVICE"
	// startReportVariable names an existing file that gets the sentences about the start, in
	// addition to the log. examples/run.sh prints and then deletes it.
	startReportVariable = "EIDER_START_REPORT"
)

// setOutput sets the loggers and the narrator of a node, which write to stderr.
func setOutput(c *cli.Context, stderr io.Writer, s *node.Settings) error {
	narrator := &narration.Narrator{Out: stderr, WithTarget: func(text string) string { return output.WithTarget(c, text) }}
	if !wantsSentences(c) {
		if err := setLogs(c, stderr, s); err != nil {
			return err
		}
		addStartReport(narrator, s)
		return nil
	}

	s.UnsilencedLog = slog.New(narrator.LogHandler(slog.LevelWarn))
	if s.Silent {
		s.Log = slog.New(narrator.LogHandler(slog.LevelError))
		return nil
	}

	narrator.HasBanner = wantsWelcome(c)
	narrator.HasInput = isTerminal(c.App.Reader)
	s.Narrator = narrator
	s.Log = s.UnsilencedLog
	return nil
}

// wantsSentences reports whether a user reads standard error, and has not asked for a log.
func wantsSentences(c *cli.Context) bool {
	hasLogOption := c.IsSet(option.LogLevel) || c.IsSet(option.LogFormat)
	return isTerminal(output.Unescaped(c.App.ErrWriter)) && !hasLogOption && !isService()
}

// isService reports whether the node is the main process of a container or a systemd unit. Their
// output is collected as a log, even from a terminal.
func isService() bool {
	pid := os.Getpid()
	return pid == 1 || os.Getenv("SYSTEMD_EXEC_PID") == strconv.Itoa(pid) || os.Getenv(serviceVariable) != ""
}

// isTerminal is false for /dev/null, unlike output.IsTerminal.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// setLogs sets the loggers that --log-level, --log-format and --silent describe.
func setLogs(c *cli.Context, w io.Writer, s *node.Settings) (err error) {
	var level slog.Level
	if text := c.String(option.LogLevel); level.UnmarshalText([]byte(text)) != nil {
		return fmt.Errorf("--log-level: unknown level %q; valid levels: debug, info, warn, error", text)
	}
	if s.UnsilencedLog, err = newLogger(w, c.String(option.LogFormat), level); err != nil {
		return err
	}

	if s.Silent {
		level = max(level, slog.LevelError)
	}
	s.Log, err = newLogger(w, c.String(option.LogFormat), level)
	return err
}

func newLogger(w io.Writer, format string, level slog.Level) (*slog.Logger, error) {
	options := &slog.HandlerOptions{Level: level}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, options)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(output.Unescaped(w), options)), nil
	}
	return nil, fmt.Errorf("--log-format: unknown format %q; valid formats: text, json", format)
}

// addStartReport directs narrator to the file of startReportVariable, if that is set.
func addStartReport(narrator *narration.Narrator, s *node.Settings) {
	path := os.Getenv(startReportVariable)
	if path == "" {
		return
	}

	narrator.Out = &output.EscapingWriter{Out: reportFile(path)}
	narrator.OnlyStart = true
	narrator.HasInput = true
	s.Narrator = narrator

	warnings := narrator.LogHandler(slog.LevelWarn)
	s.Log = slog.New(slog.NewMultiHandler(s.Log.Handler(), warnings))
	s.UnsilencedLog = slog.New(slog.NewMultiHandler(s.UnsilencedLog.Handler(), warnings))
}

// reportFile appends to the file at this path for as long as it exists.
type reportFile string

func (rf reportFile) Write(p []byte) (int, error) {
	f, err := os.OpenFile(string(rf), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Write(p)
}
