package output

import "testing"

func TestTableBreaksOnlyBetweenValues(t *testing.T) {
	rows := [][]string{{"ID", "ROLE", "AT"}, {"a", "leader", "192.0.2.1:53,[2001:db8::1]:53"}, {"b", "-", "-"}}
	const roles = "ID  ROLE\na   leader\nb   -\n\n"
	for width, want := range map[int]string{
		0:  "ID  ROLE    AT\na   leader  192.0.2.1:53,[2001:db8::1]:53\nb   -       -",
		41: "ID  ROLE    AT\na   leader  192.0.2.1:53,[2001:db8::1]:53\nb   -       -",
		40: roles + "ID  AT\na   192.0.2.1:53,[2001:db8::1]:53\nb   -",
		20: roles + "ID  AT\na   192.0.2.1:53,\n    [2001:db8::1]:53\nb   -",
		1:  roles + "ID  AT\na   192.0.2.1:53,\n    [2001:db8::1]:53\nb   -",
	} {
		if got := Table(rows, width); got != want {
			t.Errorf("%d columns: got\n%s\nwant\n%s", width, got, want)
		}
	}
}

func TestWrappedCommandsCanBePasted(t *testing.T) {
	const message = "a  b\n  next: run `eider zone set a guard='@ MX'`, and wait"
	for width, want := range map[int]string{
		0:  message,
		40: "a  b\n  next: run\n    `eider zone set a guard='@ MX'`, and\n    wait",
		30: "a  b\n  next: run\n    `eider zone set a \\\n        guard='@ MX'`,\n    and wait",
	} {
		if got := Wrap(message, width); got != want {
			t.Errorf("%d columns: got\n%s\nwant\n%s", width, got, want)
		}
	}
}
