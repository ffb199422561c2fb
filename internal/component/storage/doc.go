// Package storage holds the uploads of components: the copy to a bucket (store), and the list of which node has
// which part (ledger). It belongs to the component layer.
package storage
