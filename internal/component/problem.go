package component

// Problem logs a fault that the component survives, and shows it as the property "problem".
func (s *Seat) Problem(text string) {
	s.log.Warn("Component has a problem", "problem", text)
	s.Set("problem", text)
}
