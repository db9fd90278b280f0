package api

import "testing"

func TestViewIsReplacedOnlyAsItWasSeen(t *testing.T) {
	const office = `{"name":"office","prefixes":["10.0.0.0/8"],"names":7}`
	for _, tt := range []struct{ rule, name, expect, status, text string }{
		{"no condition", "office", `null`, "200", "10.2.0.0/16"},
		{"unchanged, apart from its records", "office", office, "200", "10.2.0.0/16"},
		{"changed", "office", `{"name":"office","prefixes":["10.1.0.0/16"]}`, "412", "was changed in the meantime"},
		{"added by another client", "office", `{}`, "412", "already exists"},
		{"new", "lab", `{}`, "200", "10.2.0.0/16"},
		{"removed", "lab", `{"name":"lab"}`, "412", "was removed in the meantime"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			a.expect(a.send("POST", "/views", office), "200 {")

			got := a.send("POST", "/views", `{"name":"`+tt.name+`","prefixes":["10.2.0.0/16"],"expect":`+tt.expect+`}`)
			a.expect(got, tt.status+" {", tt.text)
			if tt.status == "412" {
				a.expect(a.send("GET", "/views", ""), "!10.2.0.0/16")
			}
		})
	}
}
