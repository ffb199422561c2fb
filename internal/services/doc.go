// Package services is the layer of features that use rooms from outside, such as telephony, participants that
// the server itself runs, and the archive of recordings. A service has its rules and its records here, and its
// routes in package http.
package services
