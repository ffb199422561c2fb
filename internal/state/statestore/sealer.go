package statestore

// Sealer encrypts the secrets in records.
type Sealer interface {
	Seal(secret string) ([]byte, error)
	Unseal(sealed []byte) (string, error)
}

// UseSealer sets the result of Sealer. The keys of a sealer are in the store, so Open cannot take one.
func (s *Store) UseSealer(sealer Sealer) {
	if s != nil {
		s.sealer.Store(&sealer)
	}
}

// Sealer is nil before UseSealer.
func (s *Store) Sealer() Sealer {
	if s == nil || s.sealer.Load() == nil {
		return nil
	}
	return *s.sealer.Load()
}
