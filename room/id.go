package room

import "github.com/google/uuid"

// NewID makes a UUID v4 (RFC 9562 §5.4) in its lower-case text form.
func NewID() ID { return ID(uuid.NewString()) }
