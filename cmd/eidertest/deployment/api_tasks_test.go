package deployment_test

import (
	"os"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// apiTask is one task of docs/http-api.md: its commands and their expected output.
type apiTask struct{ lines, want string }

// apiTasks returns the code blocks that follow a "task:" comment, which holds the expected output.
func apiTasks(t *testing.T) (tasks []apiTask) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/http-api.md")
	Must(t, err)
	for _, part := range strings.Split(string(text), "<!-- task: ")[1:] {
		want, rest, ok := strings.Cut(part, " -->\n```sh\n")
		lines, _, ok2 := strings.Cut(rest, "```\n")
		if !ok || !ok2 {
			t.Fatalf("no code block follows the task that prints %.80q", part)
		}
		tasks = append(tasks, apiTask{lines, want})
	}
	return tasks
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
		t.Fatalf("ran %d of %d tasks of docs/http-api.md, want 13", len(parts), len(tasks))
	}
	for i, task := range tasks {
		if !strings.Contains(parts[i], task.want) {
			t.Errorf("task %d did not print %s:\n%s\n%s", i+1, task.want, task.lines, parts[i])
		}
	}
}
