package rtmpin

// In milliseconds, tags and bytes. AAC frames are far smaller than maxHeldTag.
const maxDelay, maxHeld, maxHeldTag = 1000, 128, 8 << 10

// audioDelay holds audio back for as long as ffmpeg takes for the video. Sender reports alone would
// leave it early in clients that do not synchronize tracks, such as Fishjam's SDKs.
type audioDelay struct {
	ms   float64
	held []heldTag
}

type heldTag struct {
	tag []byte
	at  int64
}

// follow takes the delay of each video frame. The steps are small, so that a stall of ffmpeg causes no gap in the audio.
func (d *audioDelay) follow(ms int64) {
	const maxStep = 2
	d.ms += min(max((float64(min(max(ms, 0), maxDelay))-d.ms)/16, -maxStep), maxStep)
}

// pass takes the next tag, and writes those that are due by its timestamp.
func (d *audioDelay) pass(next heldTag, write func(heldTag) error) error {
	for d.held = append(d.held, next); len(d.held) > 0; d.held = d.held[1:] {
		if age := next.at - d.held[0].at; age >= 0 && age < int64(d.ms) && len(d.held) <= maxHeld && len(next.tag) <= maxHeldTag {
			break
		}
		if err := write(d.held[0]); err != nil {
			return err
		}
	}
	return nil
}
