package statestore

import bolt "go.etcd.io/bbolt"

// maxResident is how many bytes of records a pass over a file reads before it releases their pages.
const maxResident = 1 << 20

// residentPages keeps a pass over a mapped file from adding all of it to the process's resident memory.
type residentPages struct {
	tx    *bolt.Tx
	bytes int
}

func (p *residentPages) read(key, value []byte) {
	if p.bytes += len(key) + len(value); p.bytes >= maxResident {
		p.release()
	}
}

// release is safe beside other readers, because the mapping is shared and read-only, and cannot move
// while the transaction is open.
func (p *residentPages) release() {
	p.bytes = 0
	dropPages(p.tx.DB().Info().Data, p.tx.Size())
}
