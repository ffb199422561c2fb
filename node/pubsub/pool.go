package pubsub

import (
	"errors"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pg"
)

// maxPool bounds the workers that other nodes can make this one start.
const maxPool = 4096

func (p *PubSub) startPool() error {
	for i, group := range p.groups {
		worker, err := p.startWorker(group)
		if err != nil {
			return err
		}
		if i == 0 {
			p.sender = worker
		}
	}
	return p.followPools()
}

// followPools joins each group of the pool that another node has, now or later. A Phoenix process
// broadcasts through one group of its node's pool, and misses every node that is not in it.
func (p *PubSub) followPools() error {
	present, monitor, err := p.scope.MonitorAll(p.onGroup)
	if err != nil {
		return err
	}
	if !p.keepMonitor(monitor) {
		monitor.Cancel()
		return nil
	}
	for _, g := range present {
		p.follow(g.Name)
	}
	return nil
}

// keepMonitor reports false if the workers have ended.
func (p *PubSub) keepMonitor(m *pg.Monitor) bool {
	p.poolMu.Lock()
	defer p.poolMu.Unlock()
	p.monitor = m
	return p.workers != nil
}

func (p *PubSub) onGroup(e pg.Event) {
	if e.Joined {
		p.follow(e.Group)
	}
	if e.Err == nil {
		return
	}
	if err := p.followPools(); err != nil && !errors.Is(err, pg.ErrStopped) {
		p.log.Error("cannot follow the pools of other nodes", "error", err)
	}
}

// follow starts a worker for a group if it belongs to this PubSub's pool.
func (p *PubSub) follow(name etf.Term) {
	group, _ := name.(etf.Atom)
	digits, ok := strings.CutPrefix(string(group), string(p.groups[0])+"_")
	number, err := strconv.Atoi(digits)
	switch {
	case !ok || err != nil || number <= len(p.groups) || digits != strconv.Itoa(number):
	case number > maxPool:
		p.largePool.Do(func() {
			p.log.Warn("another node's pool is too large, so some of its broadcasts are lost", "group", group, "limit", maxPool)
		})
	default:
		if _, err := p.startWorker(group); err != nil && !errors.Is(err, pg.ErrStopped) {
			p.log.Warn("cannot join a group of another node's pool, so its broadcasts are lost", "group", group, "error", err)
		}
	}
}

// startWorker returns the process that receives the broadcasts of a group, and starts it if
// necessary. After endWorkers it returns nil.
func (p *PubSub) startWorker(group etf.Atom) (*node.Process, error) {
	p.poolMu.Lock()
	defer p.poolMu.Unlock()
	worker := p.workers[group]
	if worker != nil || p.workers == nil {
		return worker, nil
	}
	_, err := p.node.Spawn(string(group), node.Callbacks{
		Essential: true,
		Raw:       true,
		Init:      func(own *node.Process) { worker = own },
		Message:   func(m node.Message) { p.receive(worker, m) },
		Exit:      func(etf.Pid, etf.Term) {}, // other processes must not end it
	})
	if err != nil {
		return nil, err
	}
	p.workers[group] = worker
	return worker, p.scope.Join(group, worker.Pid())
}

func (p *PubSub) endWorkers() {
	p.poolMu.Lock()
	defer p.poolMu.Unlock()
	if p.monitor != nil {
		p.monitor.Cancel()
	}
	for _, w := range p.workers {
		w.Terminate(atomShutdown)
	}
	p.workers = nil
}
