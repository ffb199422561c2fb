//go:build e2e

package browser

import "testing"

// A returning visitor has chosen a headset. WebKit would refuse it outside a click, so its page offers no choice.
func TestSpeakerChoice(t *testing.T) {
	overlap(t, light)
	_, link := callLink(t, callNode(t), "", "")
	browser := anyBrowser(t, "chromium", emptyPage(t)).bridge
	open := func(name, script string) *visitor {
		return &visitor{browser.openWith(t, map[string]any{"url": link, "width": 1280, "height": 800, "script": "() => {" + script + "}"}), name}
	}

	const (
		listed  = `[...document.querySelectorAll("#choose-microphone option")].length > 2`
		offered = `!document.getElementById("speaker-choice").hidden`
	)

	ana := open("Ana", "")
	ana.until("Chromium offers its speakers", listed+" && "+offered)

	ben := open("Ben", `
		Object.defineProperty(Navigator.prototype, "userAgent", {
			get: () => "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.4 Safari/605.1.15",
		});
		HTMLMediaElement.prototype.setSinkId = () => Promise.reject(new DOMException("A user gesture is required", "NotAllowedError"));
		localStorage.setItem("call speaker id", "default");`)
	ben.until("the devices are listed", listed)
	ben.until("Safari offers none, and reports no fault", "!("+offered+`) && !document.getElementById("device-trouble").textContent`)
}
