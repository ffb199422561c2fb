package dialect

import "sync"

// Cache lets each dialect encode a shared update once for a room, not once for each client. The zero
// value is empty.
type Cache struct {
	mu     sync.Mutex
	values []any
}

// Cached returns the cache's value of type T, which the first caller makes. Each dialect uses a type
// of its own. Any goroutine may call it; encode must not use the same cache. c is nil for an update
// that is not shared.
func Cached[T any](c *Cache, encode func() T) T {
	if c == nil {
		return encode()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, v := range c.values {
		if found, ok := v.(T); ok {
			return found
		}
	}
	value := encode()
	c.values = append(c.values, value)
	return value
}
