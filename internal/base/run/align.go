package run

import "time"

// Aligned returns the first time after now at which the wall clock is a multiple of a period. Waking
// an idle process costs more than most periodic work, and aligned timers share one wakeup. The result
// keeps the monotonic reading of now, so a step of the wall clock delays nothing.
func Aligned(now time.Time, period time.Duration) time.Time {
	return now.Add(period - now.Sub(now.Truncate(period)))
}

// UntilAligned is the time until Aligned.
func UntilAligned(period time.Duration) time.Duration { return time.Until(Aligned(time.Now(), period)) }

// CoarseStep is the period at which an idle process wakes in any case, to notice its own pauses.
const CoarseStep = 250 * time.Millisecond

// Coarse shortens a wait by less than CoarseStep, so that its end needs no wakeup of its own. It is for
// the periodic work of each client, whose timers would otherwise be spread evenly. A shorter wait than
// CoarseStep ends at the next step.
// At a few actions a second, waking the process costs more than the action, because the CPU's caches are cold.
func Coarse(wait time.Duration) time.Duration {
	now := time.Now()
	return Aligned(now.Add(max(wait-CoarseStep, 0)), CoarseStep).Sub(now)
}
