// Package rules is the layer that decides who may do what, and how often: admission, permissions, budgets, and
// the errors that refuse a request. Its packages know no room's state, so the SFU, the rooms and the HTTP
// handlers can all apply them.
package rules
