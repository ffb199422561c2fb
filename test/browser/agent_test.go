//go:build e2e

package browser

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
)

//fjord:soak TestSpanningDeploy has an agent; this adds the published SDKs
func TestBrowsersTalkToAnAgent(t *testing.T) {
	eachSDK(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		ana := m.join("ana")
		ana.microphone()
		_, token := agentlab.Add(t, m.node, m.room, `{}`)
		bot := agentlab.Connect(t, m.node, token)
		bot.Speak("voice", 800)
		ana.progress("voice")
		id := ana.id()
		testkit.Within(t, mediaLimit, "the agent receives the microphone's beeps", func() bool { return bot.Loud(id) > 3 })
	})
}
