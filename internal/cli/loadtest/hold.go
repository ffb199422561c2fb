package loadtest

import "context"

// Hold keeps the first step of a load on a server while observe runs. It is for benchmarks that
// change the server's conditions during a call, and so choose their own windows.
func Hold(ctx context.Context, s Server, l Load, observe func(Meter)) error {
	t, err := begin(ctx, s, l, func(Step) {})
	if err != nil {
		return err
	}
	defer t.end()
	if err := t.fill(ctx, t.load.People[0]); err != nil {
		return err
	}
	observe(Meter{t})
	return nil
}

// Meter measures a load that Hold keeps.
type Meter struct{ test *test }

// Reading is the totals of a load at one moment.
type Reading struct{ totals snapshot }

// Read returns the current totals.
func (m Meter) Read(ctx context.Context) Reading { return Reading{m.test.snapshot(ctx)} }

// Between returns the measurements from one reading to a later one.
func (m Meter) Between(from, to Reading) Step { return m.test.between(from.totals, to.totals, false) }
