package admit

import (
	"cmp"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// MaxRevocations bounds the memory of one Revocations. The project with the most loses its old ones. They cannot
// expire instead, because the backend chooses how long a join token is valid.
const MaxRevocations = 200_000

// MaxRemovals is the Limit of the list of removed peers. An entry is needed only until its client reconnects.
const MaxRemovals = 20_000

// RemovalKey names a peer in the list of removed peers. It tells the project, whose share of the list it uses.
func RemovalKey[Room ~string](room Room, peer string) string { return project.Of(room).Prefix() + peer }

// maxRecent bounds the changes that Since can list.
const maxRecent = 2000

// Revocations has, for each key, the time in Unix milliseconds up to which join tokens are refused.
// The zero value is ready for use.
type Revocations[K comparable] struct {
	Limit int // 0: MaxRevocations

	mu      sync.Mutex
	until   map[K]int64
	queues  [2][]queued[K]        // by rank, each with the oldest first
	counts  map[project.ID][2]int // by rank
	added   int
	recent  []K // the keys of the latest changes, the oldest first
	changes int
	changed func(key K, until int64)
}

// rank says which entries a full list drops first.
type rank int

const (
	expendable rank = iota // these keep only a tenth of the list, so that a new one always has a place
	lasting
)

// queued is a key with its position among all that were ever added.
type queued[K comparable] struct {
	key      K
	position int
	owner    project.ID
}

// Revocation is one entry. It goes between nodes as JSON.
type Revocation[K comparable] struct {
	Key   K
	Until int64
}

// OnChange sets a function that gets each later change, with 0 for a key that is dropped. It runs
// under the lock, so it must not block.
func (r *Revocations[K]) OnChange(changed func(key K, until int64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed = changed
}

// Add raises the time of a key.
func (r *Revocations[K]) Add(key K, until int64) { r.add(key, until, lasting) }

// add needs the same rank for a key each time.
func (r *Revocations[K]) add(key K, until int64, in rank) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.until == nil {
		r.until, r.counts = map[K]int64{}, map[project.ID][2]int{}
	}
	if until <= r.until[key] {
		return
	}
	if r.until[key] == 0 {
		r.queues[in] = append(r.queues[in], queued[K]{key, r.added, ownerOf(key)})
		r.count(ownerOf(key), in, 1)
		r.added++
	}
	r.until[key] = until
	r.report(key)
	r.recent = append(r.recent[max(0, len(r.recent)+1-maxRecent):], key)
	r.changes++
	if len(r.until) > r.limit() {
		owner, from := r.victims()
		queue, i := r.queues[from], r.oldest(owner, from)
		oldest := queue[i].key
		copy(queue[1:], queue[:i]) // the front is the shorter part
		r.queues[from] = queue[1:]
		r.count(owner, from, -1)
		delete(r.until, oldest)
		r.report(oldest)
	}
}

func (r *Revocations[K]) limit() int { return cmp.Or(r.Limit, MaxRevocations) }

// ownerOf is the project of a key that begins with a room's id.
func ownerOf(key any) project.ID {
	text, _ := key.(string)
	return project.Of(text)
}

func (r *Revocations[K]) count(owner project.ID, in rank, change int) {
	counts := r.counts[owner]
	counts[in] += change
	if r.counts[owner] = counts; counts == [2]int{} {
		delete(r.counts, owner)
	}
}

// victims are the project and the rank of which a list with one entry too many drops one.
func (r *Revocations[K]) victims() (owner project.ID, in rank) {
	most := 0
	for id, counts := range r.counts {
		if n := counts[expendable] + counts[lasting]; n > most || n == most && id < owner {
			owner, most = id, n
		}
	}

	if counts := r.counts[owner]; counts[expendable] > max(1, (most-1)/10) || counts[lasting] == 0 {
		return owner, expendable
	}
	return owner, lasting
}

// oldest is an index of a rank's queue, or -1.
func (r *Revocations[K]) oldest(owner project.ID, in rank) int {
	return slices.IndexFunc(r.queues[in], func(q queued[K]) bool { return q.owner == owner })
}

func (r *Revocations[K]) report(key K) {
	if r.changed != nil {
		r.changed(key, r.until[key])
	}
}

// Until is 0 for a key without a revocation.
func (r *Revocations[K]) Until(key K) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.until[key]
}

// Latest returns up to size of the entries that were added last, the oldest first. Projects have equal shares of them.
func (r *Revocations[K]) Latest(size int) []Revocation[K] {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := r.merged(func(q []queued[K]) []queued[K] { return q })

	var rounds [][]queued[K] // the first has each project's newest entry
	taken := map[project.ID]int{}
	for _, q := range slices.Backward(keys) {
		round := taken[q.owner]
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], q)
		taken[q.owner]++
	}

	keys = slices.Concat(rounds...)[:min(size, len(keys))]
	slices.SortFunc(keys, byPosition)
	return r.entries(keys)
}

func byPosition[K comparable](a, b queued[K]) int { return a.position - b.position }

// merged orders a part of each queue by position.
func (r *Revocations[K]) merged(part func([]queued[K]) []queued[K]) []queued[K] {
	keys := slices.Concat(part(r.queues[expendable]), part(r.queues[lasting]))
	slices.SortFunc(keys, byPosition)
	return keys
}

func (r *Revocations[K]) entries(keys []queued[K]) (entries []Revocation[K]) {
	for _, q := range keys {
		entries = append(entries, Revocation[K]{q.key, r.until[q.key]})
	}
	return entries
}

// Page returns up to size entries from a position, and the position after them. The first is 0.
func (r *Revocations[K]) Page(from, size int) (entries []Revocation[K], next int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	keys := r.merged(func(q []queued[K]) []queued[K] {
		first, _ := slices.BinarySearchFunc(q, from, func(k queued[K], position int) int { return k.position - position })
		return q[first:min(first+size, len(q))]
	})

	keys = keys[:min(size, len(keys))]
	if len(keys) == 0 {
		return nil, r.added
	}
	return r.entries(keys), keys[len(keys)-1].position + 1
}

// Changes counts the keys that this process has added or raised.
func (r *Revocations[K]) Changes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changes
}

// Since returns the entries that have changed after an earlier result of Changes, unless they are too many.
func (r *Revocations[K]) Since(changes int) (entries []Revocation[K], complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if changes > r.changes || changes < r.changes-len(r.recent) {
		return nil, false
	}
	for _, key := range r.recent[len(r.recent)-(r.changes-changes):] {
		entries = append(entries, Revocation[K]{key, r.until[key]})
	}
	return entries, true
}

// displaced returns the entry that a new key would displace, if that is of the same project and rank.
func (r *Revocations[K]) displaced(key K, in rank) (entry Revocation[K], found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.until) < r.limit() {
		return entry, false
	}

	r.count(ownerOf(key), in, 1)
	owner, from := r.victims()
	r.count(ownerOf(key), in, -1)

	i := r.oldest(owner, from)
	if owner != ownerOf(key) || from != in || i < 0 {
		return entry, false
	}
	return r.entries(r.queues[in][i : i+1])[0], true
}
