// Package base is the lowest layer. Its packages are utilities that know nothing of rooms or media: goroutines
// and actors, logging, and access to the operating system. They import only each other.
package base
