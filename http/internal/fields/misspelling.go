package fields

// Misspells reports whether a name is within a few edits of a known one, regardless of case and separators.
func Misspells(given, known string) bool {
	if len(given) > maxName {
		return false
	}

	a, b := fold(given), fold(known)
	edits := min(len(b)/4, 3)
	hasSimilarLength := len(a) >= len(b)-edits && len(a) <= len(b)+edits // each join asks this of its token's claims
	return hasSimilarLength && editDistance(a, b) <= edits
}
