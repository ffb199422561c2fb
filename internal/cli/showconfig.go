package cli

// runConfig checks the configuration and prints what is in effect.
func runConfig(c call) int {
	cfg, notes, ok := load(c, c.args...)
	if !ok {
		return exitFailure
	}
	printNotes(c, notes)
	if err := cfg.Print(c.stdout); err != nil {
		return exitFailure
	}
	return exitOK
}
