// Package setup writes the settings that we recommend for a new server, for fjord init.
//
// The result is an ordinary environment file. The server knows nothing of this package.
package setup
