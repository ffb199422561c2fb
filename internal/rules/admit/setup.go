package admit

// Setup has the settings with which a room is created. It is comparable, and goes between nodes.
type Setup struct {
	Locked, WaitingRoom, JoinMuted bool `json:",omitzero"`
	JoinMutedAbove                 int  `json:",omitzero"`
}

// SetupOf takes Command.Settings.
func SetupOf(settings map[string]int) Setup {
	return Setup{settings[Locked] != 0, settings[WaitingRoom] != 0, settings[JoinMuted] != 0, settings[JoinMutedAbove]}
}

// Command turns on what is set, and leaves the rest as it is.
func (s Setup) Command() Command {
	settings := map[string]int{}
	for name, isOn := range map[string]bool{Locked: s.Locked, WaitingRoom: s.WaitingRoom, JoinMuted: s.JoinMuted} {
		if isOn {
			settings[name] = 1
		}
	}
	if s.JoinMutedAbove != 0 {
		settings[JoinMutedAbove] = s.JoinMutedAbove
	}
	return Command{Tool: Configure, Settings: settings}
}

// Apply is the change for a Setup. It barely follows what the meeting has, so it yields to any decision
// in an older room with the same id.
func (m Meeting) Apply(s Setup) Meeting {
	if s == (Setup{}) {
		return Meeting{}
	}

	plan, _ := m.Plan(s.Command(), nil, 0) // it has no target
	return plan.Change
}

// Has reports whether all that a Setup turns on is so.
func (m Meeting) Has(s Setup) bool {
	for name, value := range s.Command().Settings {
		if m.Settings[name].Value != value {
			return false
		}
	}
	return true
}
