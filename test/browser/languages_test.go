//go:build e2e

package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/assets"
	"github.com/fjord-media/fjord/internal/testkit"
)

// madeUpTexts has Cyrillic words that are 40 % longer than the English ones, so any Latin letter has bypassed the catalog.
func madeUpTexts(t *testing.T) assets.Catalog {
	texts, err := assets.ReadCatalog("en")
	if err != nil {
		t.Fatal(err)
	}

	words := regexp.MustCompile(`\{\{\w+\}\}|[A-Za-z]+`)
	for key, text := range texts {
		texts[key] = words.ReplaceAllStringFunc(text, func(word string) string {
			if word[0] == '{' {
				return word
			}
			shifted := strings.Map(func(r rune) rune { return 'а' + (r | 0x20 - 'a') }, word)
			return shifted + strings.Repeat("о", (2*len(word)+4)/5)
		})
	}
	return texts
}

// serveTexts is a proxy for a node, whose call page has other texts.
func serveTexts(t *testing.T, node *testkit.Fjord, language string, texts assets.Catalog) string {
	page, err := assets.CallPage(language, texts)
	target, _ := url.Parse(node.API)
	if err != nil {
		t.Fatal(err)
	}

	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(response *http.Response) error {
		if response.Request.URL.Path == "/call" && response.StatusCode == http.StatusOK {
			_ = response.Body.Close()
			response.Body = io.NopCloser(bytes.NewReader(page))
			response.Header.Del("Content-Encoding")
			response.Header.Del("Content-Length")
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// latinTexts leaves out what is no text of the page: the names of languages, devices, files and keys.
const latinTexts = `[document.title, ...[...document.body.querySelectorAll("*")].filter((e) => e.checkVisibility() && !e.matches("#language *")).flatMap((e) => [
	...[...e.childNodes].filter(({ nodeType }) => nodeType === Node.TEXT_NODE).map(({ data }) => data),
	...["aria-label", "aria-description", "title", "placeholder", "alt"].map((name) => e.getAttribute(name) ?? ""),
	...(e.matches("select:not(#language)") ? [...e.options].filter(({ value }) => value === "test" || !value).map(({ text }) => text) : []),
])].filter((text) => /[A-Za-z]/.test(text.replace(/^Alt\+Shift\+.$|\S+\.(mp4|ogg|webm)$/, "")))`

// cutTexts lists the texts that leave the window or an element around them. A name may end in an ellipsis.
const cutTexts = `(() => {
	const faults = [], root = document.querySelector("dialog[open]") ?? document.querySelector("main:not([hidden])");
	for (const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT); walker.nextNode(); ) {
		const node = walker.currentNode, parent = node.parentElement, range = new Range();
		const isShown = node.data.trim() && parent.checkVisibility() && getComputedStyle(parent).clipPath === "none";
		if (!isShown || parent.closest("option, .name, li bdi, #room, #captions")) continue;

		range.selectNode(node);
		const text = range.getBoundingClientRect(), size = Number.parseFloat(getComputedStyle(parent).fontSize);
		if (size < 10) faults.push(node.data + " has " + size + " pixels");

		let scrolls = false;
		for (let e = parent; e !== document.body; e = e.parentElement) {
			const box = e.getBoundingClientRect(), { display, overflowY } = getComputedStyle(e);
			scrolls ||= overflowY === "auto";
			const isBounded = !scrolls && (overflowY === "hidden" || e.matches("button, #call"));
			const isOutside = text.left < box.left - 1 || text.right > box.right + 1 || (isBounded && (text.top < box.top - 3 || text.bottom > box.bottom + 3));
			if (isOutside && display !== "contents" && display !== "inline") faults.push(node.data + " leaves " + (e.id || e.tagName));
		}
	}
	return faults;
})()`

// localized is a visitor whose page has another language.
type localized struct {
	*visitor
	texts    assets.Catalog
	language string
}

func (s localized) text(key string, name ...string) string {
	text := s.texts[key]
	if len(name) == 0 {
		return text
	}
	if s.language == "ar" {
		name[0] = "\u2068" + name[0] + "\u2069"
	}
	return strings.Replace(text, "{{name}}", name[0], 1)
}

func (s localized) press(key string, name ...string) {
	s.t.Helper()
	s.click(s.text(key, name...))
}

func (s localized) shows(selector, key string) {
	s.t.Helper()
	s.says(selector, s.text(key))
}

// check examines the page at a width of 320. With $FJORD_SHOTS, it takes a phone's and a desktop's in light and dark.
func (s localized) check(state string) {
	s.t.Helper()
	if os.Getenv("FJORD_SHOTS") != "" {
		s.looks(s.language + "-" + state)
	}

	s.shoot("narrow-"+s.language+"-"+state, 320, 568, "light")
	scripts := map[string]string{"cut off": cutTexts}
	if s.language == madeUp {
		scripts["not translated"] = latinTexts
	}
	for fault, code := range scripts {
		var found []string
		if s.do("evaluate", map[string]any{"code": code}, &found); len(found) > 0 {
			s.t.Errorf("%s, %s: %q", state, fault, found)
		}
	}
}

// madeUp has Intl write its lists, units and dates in Cyrillic too.
const madeUp = "uk"

func TestEveryStateInAMadeUpLanguage(t *testing.T) {
	overlap(t, heavy)
	visitEveryState(t, madeUp, madeUpTexts(t))
}

//fjord:soak the made-up language has longer texts
func TestEveryStateInRealLanguages(t *testing.T) {
	for _, language := range []string{"de", "ja", "ar"} {
		t.Run(language, func(t *testing.T) {
			overlap(t, heavy)
			texts, err := assets.ReadCatalog(language)
			if err != nil {
				t.Fatal(err)
			}
			visitEveryState(t, language, texts)
		})
	}
}

func visitEveryState(t *testing.T, language string, texts assets.Catalog) {
	node := callNode(t, "FJ_CHECK_ORIGIN", "false", "FJ_RESOURCES_BASE_PATH", t.TempDir())
	page := serveTexts(t, node, language, texts) + "/call"
	room, hostLink := callLink(t, node, `{"roomId":"42"}`, `{"host":true}`)
	call := &meeting{t: t, node: node, room: room}

	about := localized{&visitor{openDashboard(t, page), "nobody"}, texts, language}
	about.shows("#about", "aboutTitle")
	about.check("about")
	open := func(name, invitation string) localized {
		s := localized{about.visit(name, page+"#"+invitation, 320, 568), texts, language}
		s.until("the page has started", `document.querySelector("#loading").hidden`)
		return s
	}

	wrong := open("nobody", "damaged")
	wrong.shows("#closed-reason", "error-link-invalid")
	wrong.check("closed")
	wrong.close()

	host := open("Олена", invitationOf(hostLink))
	host.until("the preview runs", `document.querySelector("#preview").videoWidth > 0`)
	host.check("lobby")
	host.do("fill", map[string]any{"selector": "#name", "text": host.name}, nil)
	host.press("join")
	host.shows("#status", "alone")
	host.check("alone")
	host.press("devices")
	host.check("devices")
	host.press("done")
	host.press("record")
	host.shows("#recorded", "recorded")
	host.press("hostTools")
	host.script(`document.querySelector("#host-waitingRoom").click()`)
	host.shows("#restricted", "waitingRoom")

	guest, viewer := open("Богдан", host.script("fjordPage.info().guestInvitation")), open("", host.script("fjordPage.info().viewerInvitation"))
	guest.check("lobby-with-notices")
	guest.knock()
	viewer.knock()
	guest.shows("#lobby-title", "inWaitingRoom")
	guest.check("waiting")
	host.says("#waiting-list", guest.name, texts["guest"], texts["viewer"])
	host.check("host-waiting")

	host.press("admitAll")
	viewer.shows("#status", "viewerNotice")
	viewer.press("raiseHand")
	viewer.check("viewer")
	guest.press("raiseHand")
	host.says("#hands-list", guest.name, texts["promote"])
	host.check("host-hands")
	viewer.close()

	hostChats(host, guest, call)
	everyTextFitsAsAHint(guest)
	hostEnds(host, guest)
}

func hostChats(host, guest localized, call *meeting) {
	guest.press("chat")
	guest.check("chat-empty")
	guest.do("fill", map[string]any{"selector": "#message", "text": "Добрий день"}, nil)
	guest.press("send")
	call.moderate(http.MethodPost, "/message", `{"message":"Починаємо"}`)
	guest.run(pageCall + `.emit("messagesMissed")`)
	guest.says("#messages", "Починаємо", guest.texts["chatGap"])
	guest.check("chat")
	guest.press("closePanel")

	host.press("participants")
	host.says("#participant-list", guest.name, host.texts["host"])
	host.check("participants")
	host.press("closePanel")
	host.run(fmt.Sprintf(`%s.emit("caption", { id: "1", speaker: %[1]s.getParticipants()[0].id, text: "" })`, pageCall))
	host.press("captions")
	host.run(fmt.Sprintf(`%s.emit("caption", { id: "1", speaker: %[1]s.getParticipants()[0].id, text: "Мене добре чути?" })`, pageCall))
	host.says("#captions", guest.name)
	host.check("call")
}

// Most errors appear in the status line, and few can be caused at will.
func everyTextFitsAsAHint(s localized) {
	texts, _ := json.Marshal(s.texts)
	var faults []string
	s.do("evaluate", map[string]any{"code": fmt.Sprintf(`Object.values(%s).flatMap((text) => (fjordPage.showHint(text), %s))`, texts, cutTexts)}, &faults)
	if len(faults) > 0 {
		s.t.Errorf("hints are cut off: %q", faults)
	}
	s.script(`fjordPage.showHint("")`)
}

func hostEnds(host, guest localized) {
	host.press("participants")
	host.press("removeName", guest.name)
	host.check("removal")
	host.press("remove")
	guest.shows("#trouble", "error-removed")
	guest.check("removed")

	host.press("hostTools")
	host.press("endForEveryone")
	host.check("confirmation")
	host.press("endCall")
	host.shows("#trouble", "error-removed-meeting-ended-host")
	host.says("#recording-list", "meeting.")
	host.check("ended")
}

func TestLanguageMenuAndCaptionsWithTheKeyboard(t *testing.T) {
	overlap(t, light)
	eachBrowser(t, bothBrowsers, func(t *testing.T, browser string) {
		_, link := callLink(t, callNode(t), "", "")
		ana := &visitor{openOn(t, browser, nil, link), "Ana"}
		ana.says("#lobby-title", "Join the call")
		ana.do("fill", map[string]any{"selector": "#name", "text": ana.name}, nil)
		ana.script(`((start) => (start.tabIndex = -1, start.focus()))(document.querySelector("#lobby"))`)
		ana.do("press", map[string]any{"key": "Tab"}, nil)
		ana.do("press", map[string]any{"key": "d"}, nil)
		testkit.Within(t, dashLimit, "the page is German", paced(func() bool {
			title, _ := ana.bridge.ask("evaluate", map[string]any{"page": ana.page, "code": `document.querySelector("#lobby:not([hidden]) h1").textContent`}) // it fails during the reload
			return strings.Contains(string(title), "Am Anruf teilnehmen")
		}))
		ana.until("the name and the focus stay", `document.querySelector("#name").value === "Ana" && document.activeElement.id === "language"`)

		ana.tabTo("Meinen Namen auf diesem Gerät merken")
		ana.do("press", map[string]any{"key": " "}, nil)
		ana.until("the name is kept", `document.querySelector("#keep-name").checked`)
		ana.pressKey("Nur zuhören")
		ana.says("#status", "Sonst ist niemand hier.")

		caption := fmt.Sprintf(`%s.emit("caption", { id: "1", speaker: %[1]s.getLocalEndpoint().id, text: "<b>Hallo</b>" })`, pageCall)
		ana.run(caption)
		ana.until("captions are off at first", `!document.querySelector("#captions").textContent`)
		ana.pressKey("Untertitel")
		ana.run(caption)
		ana.says("#captions", "Sie", "<b>Hallo</b>")
		if browser != firefox.browser {
			ana.accessible("captions")
		}
	})
}
