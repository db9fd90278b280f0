package deployment_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// apiTask is one example of the HTTP API in the manual: its commands and their expected output.
type apiTask struct{ lines, want string }

// apiTasks returns the code blocks that follow a "task:" comment, which holds the expected output.
func apiTasks(t *testing.T) (tasks []apiTask) {
	t.Helper()
	blocks := ManualBlocks(t, "task:")
	for i, block := range MarkedBlocks(t, "task:") {
		want := strings.TrimSuffix(strings.TrimPrefix(block.Comment, "<!-- task: "), " -->")
		tasks = append(tasks, apiTask{lines: unattendedAPITask(blocks[i]), want: want})
	}
	return tasks
}

// unattendedAPITask adds the steps that the manual leaves to its reader: repeating a request, copying
// a serial, and interrupting a stream.
func unattendedAPITask(lines string) string {
	const shownSerial = "2026010120"
	const findSerial = `serial=$(api "$own/zones/example.org/history?limit=1" | sed 's/.*"from":\([0-9]*\).*/\1/')`

	switch {
	case strings.Contains(lines, "Idempotency-Key"):
		return lines + lines
	case strings.Contains(lines, shownSerial):
		return findSerial + "\n" + strings.ReplaceAll(lines, shownSerial, "$serial")
	case strings.Contains(lines, "/watch"):
		return "timeout 3 " + strings.TrimSpace(lines) + " || true\n"
	default:
		return lines
	}
}

// apiTaskSeparator is printed before the output of each task.
const apiTaskSeparator = "== task"

// apiTaskScript returns a shell script that runs the tasks in order.
func apiTaskScript(tasks []apiTask) string {
	var b strings.Builder
	for _, task := range tasks {
		b.WriteString("echo '" + apiTaskSeparator + "'\n" + task.lines)
	}
	return b.String()
}

// checkAPITasks checks that each task printed its expected output.
func checkAPITasks(t *testing.T, tasks []apiTask, out string) {
	t.Helper()
	parts := strings.Split(out, apiTaskSeparator+"\n")[1:]
	if len(parts) != len(tasks) || len(tasks) != 13 {
		t.Fatalf("ran %d of %d tasks of the manual, want 13", len(parts), len(tasks))
	}
	for i, task := range tasks {
		if !strings.Contains(parts[i], task.want) {
			t.Errorf("task %d did not print %s:\n%s\n%s", i+1, task.want, task.lines, parts[i])
		}
	}
}
