// Package race lets tests do less work under the race detector, which makes
// them about ten times slower. It imports nothing.
package race

// Size returns small under the race detector and full otherwise.
func Size(full, small int) int {
	if enabled {
		return small
	}
	return full
}
