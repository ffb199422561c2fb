//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// keyLab is a node with the project acme, which its operator manages in the dashboard.
type keyLab struct {
	t        *testing.T
	node     *testkit.Fjord
	operator *visitor
}

func TestDashboardTakesEveryKindOfKey(t *testing.T) {
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		resources := t.TempDir()
		node := callNode(t, "FJ_RESOURCES_BASE_PATH", resources)
		node.MustPostRoom(t, `{"roomId":"foreign"}`)
		l := keyLab{t, node, &visitor{openOn(t, browser, nil, node.API+"/dashboard#projects"), "the operator"}}

		full, reader, serverReader := l.makeKeys()
		project := l.operator.says("#projects .id")
		storeRecordings(t, resources, project+"--stored")
		storeRecordings(t, resources, "foreign")

		customer := l.signIn("the customer", full)
		customer.useProject(project)
		l.read("the customer's reader", reader, "Rooms Recordings Reports Usage Notifications").close()
		auditor := l.read("the auditor", serverReader, "Cluster Rooms Recordings Reports Projects Usage Notifications")

		l.revokeUnconfirmed("audit")
		auditor.returnsToSignIn()
		l.operator.click("Delete acme")
		l.operator.says("#projects", "No projects yet.")
		l.operator.until("the confirmation says what ends", `/^Delete the project acme\?.*rooms end/.test(confirmations.at(-1))`)
		customer.returnsToSignIn()

		for _, v := range []*visitor{l.operator, customer, auditor} {
			v.quiet("400")
		}
		if refusals := node.Matches(`status=403`); len(refusals) > 0 {
			t.Errorf("the pages have caused %q", refusals)
		}
	})
}

// takeSecret closes the dialog that shows a new key.
func (v *visitor) takeSecret(title string) string {
	v.t.Helper()
	v.says("#secrets", title, "only once")
	secret := v.script(`document.querySelectorAll("#secret-list input")[1].value`)
	v.activate(`[aria-label="Copy: Key secret"]`)
	v.says("#secret-copied", "Copied.")
	v.activate("#secrets form button")
	v.until("the secrets have left the page", `!document.querySelector("#secret-list input, dialog[open]")`)
	return secret
}

func (l keyLab) makeKeys() (full, reader, serverReader string) {
	v := l.operator
	v.fill(testkit.Token)
	v.enterText("#project-name", " Acme ")
	v.click("Create a project")
	v.says("#secrets", "Webhook secret")
	v.look("secrets")
	full = v.takeSecret("Secrets of acme")

	v.click("Settings of acme")
	v.enterText("[name=maxRooms]", "7")
	v.enterText("[name=webhookUrl]", "nowhere")
	v.click("Save")
	v.says("#settings [role=alert]", "Expected the webhook URL to be an http:// or https:// URL, or empty.")
	v.look("settings")
	v.enterText("[name=webhookUrl]", l.node.API+"/hook")
	v.click("Save")
	v.says("#projects dl", "Rooms\n7", "Peers\nno limit", "/hook")
	v.click("Settings of acme")
	v.enterText("[name=webhookUrl]", "")
	v.click("Save")
	v.says("#projects dl", "Rooms\n7", "\nWebhook\nnone")

	v.click("Add a key to acme")
	v.enterText("#key-label", "<b>support</b>")
	v.script(`document.querySelector("#key-read-only").click()`)
	v.click("Add the key")
	reader = v.takeSecret("New key of acme")
	v.says("#projects", "<b>support</b>", "read-only")

	v.click("Add a read-only key")
	v.enterText("#key-label", "audit")
	v.click("Add the key")
	serverReader = v.takeSecret("New key of the whole server")
	v.says("#server-keys", "audit")
	v.look("projects")
	v.accessible("projects")

	v.click("Usage of acme")
	v.says("#usage", "Total")
	v.until("the project is chosen", `document.querySelector("#usage-project").selectedOptions[0].text === "acme"`)
	v.part("projects")
	return full, reader, serverReader
}

func (l keyLab) signIn(name, secret string) *visitor {
	v := l.operator.visit(name, l.node.API+"/dashboard#cluster", 1280, 900)
	v.fill(secret)
	v.says("#link", "live")
	return v
}

func (v *visitor) useProject(project string) {
	v.says("#who", project)
	v.enterText("#room-name", "lesson")
	v.click("Create a room")
	if said := v.says("#said", project+"--lesson"); strings.Contains(said, "ignored") {
		v.t.Error(said)
	}

	v.do("reload", map[string]any{}, nil)
	v.click("Make a stream key")
	v.until("the encoder has its URL", fmt.Sprintf(`document.querySelector("#whip-url").value === location.origin + "/whip/%s--lesson"`, project))
	v.activate("#encoder button:not([id])")
	v.click("Invite")
	v.says("#link-to-call", "/call#")
	v.activate("#invitation button:not([id])")
	v.click("Add a stream")
	v.until("only a stream is offered", `[...document.querySelector("#component-type").options].map((o) => o.value).join() === "hls"`)
	v.click("Cancel")

	if text := v.says("#part-rooms"); strings.Contains(text, "foreign") {
		v.t.Errorf("the rooms are %s", text)
	}
	v.look("project-rooms")

	v.part("recordings")
	v.says("#streams", project+"--stored")
	var file struct{ Name, Text string }
	v.do("download", map[string]any{"name": "Download"}, &file)
	if text := v.says("#part-recordings", project+"--stored"); file.Text != "video" || strings.Contains(text, "foreign") {
		v.t.Errorf("the file is %+v, and the page says %s", file, text)
	}

	v.part("rooms")
	v.click("Add a peer here")
	v.says("#here", "joined")
	v.part("reports")
	v.says("#report", "connected")
	v.part("test-peers")
	v.click("Leave")

	v.part("usage")
	v.until("the call is counted", `document.querySelectorAll("#usage tr").length > 2 || !dispatchEvent(new Event("hashchange"))`)
	v.do("download", map[string]any{"name": "Save as CSV"}, &file)
	if !strings.HasPrefix(file.Name, "usage-"+project) || !strings.Contains(file.Text, ","+project+",") {
		v.t.Errorf("the usage is %+v", file)
	}
	v.look("usage")
	v.accessible("usage")
}

// read opens each part with a read-only key.
func (l keyLab) read(name, secret, parts string) *visitor {
	v := l.signIn(name, secret)
	if tabs := strings.Join(strings.Fields(v.says("#tabs")), " "); tabs != parts {
		l.t.Errorf("%s has the parts %s", name, tabs)
	}

	loaded := map[string][]string{
		"cluster": {"a@localhost", "No peers"}, "rooms": {"--lesson", "Encoder"}, "recordings": {"until", "anna.mp4"},
		"reports": {"Calls in"}, "projects": {"acme", "audit"}, "usage": {"Total"},
	}
	for part := range strings.FieldsSeq(strings.ToLower(parts)) {
		v.part(part)
		if text := v.says("#part-"+part, loaded[part]...); strings.Contains(text, "foreign") && !strings.Contains(parts, "Cluster") {
			l.t.Errorf("%s sees %s", name, text)
		}

		offered := v.script(`[...document.querySelectorAll("#board :is(button, form, video, a:not(#tabs a))")]
			.filter((e) => e.closest("[id^=part-]:not([hidden])") && !e.closest("[hidden]") && !/^(Copy|Usage|Save as CSV|.*--lesson)$/.test(e.textContent))
			.map((e) => e.outerHTML).join()`)
		if offered != "" {
			l.t.Errorf("%s is offered %s", name, offered)
		}
	}
	v.quiet()
	return v
}

// unconfirmedOnce gives the page the response to a deletion that a node has missed.
const unconfirmedOnce = `void (globalThis.fetch = ((send) => async (url, options) => {
	const response = await send(url, options);
	if (options.method !== "DELETE") return response;
	globalThis.fetch = send;
	return Response.json({ errors: "the key is revoked, but b@localhost does not respond" }, { status: %d });
})(fetch))`

func (l keyLab) revokeUnconfirmed(label string) {
	v := l.operator
	v.agree()
	v.script(fmt.Sprintf(unconfirmedOnce, http.StatusServiceUnavailable))
	v.click("Revoke " + label)
	v.says("#unconfirmed", "is revoked, but b@localhost does not respond")
	v.says("#server-keys", "None.")
	v.click("Repeat the request")
	v.says("#said", "is revoked.")
	v.until("nothing is left to confirm", `!document.querySelector("#unconfirmed p")`)
}

func (v *visitor) returnsToSignIn() {
	v.t.Helper()
	testkit.Within(v.t, dashLimit, v.name+" is signed out", paced(func() bool {
		shown, _ := v.bridge.ask("evaluate", map[string]any{"page": v.page, "code": `document.querySelector("#fault").innerText`}) // it fails during the navigation
		return strings.Contains(string(shown), "The key was revoked")
	}))
}
