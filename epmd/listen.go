package epmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"syscall"

	"github.com/fjord-media/fjord/internal/base/machine"
)

// partialText tells what opened.partial means.
const partialText = "EPMD answers at some loopback addresses only: Erlang programs that look at another one find no node"

// opened are the sockets of a server.
type opened struct {
	listeners []net.Listener
	port      uint16
	partial   error // why some loopback addresses are missing, if they are
	tolerated error // of an address that could not be had
}

// open listens on one port of all families, or of none. Port 0 means any port
// that is free on all of them. An error wraps ErrInUse when another process has
// the port.
func open(ctx context.Context, all []family, port uint16) (*opened, error) {
	const tries = 20
	for try := 1; ; try++ {
		o := &opened{port: port}
		err := o.add(ctx, all)
		if err == nil {
			return o, nil
		}
		closeAll(o.listeners)
		if port != 0 || try == tries || !errors.Is(err, ErrInUse) {
			return nil, err
		}
	}
}

func (o *opened) add(ctx context.Context, all []family) error {
	for _, f := range all {
		if err := o.addFamily(ctx, f); err != nil {
			return err
		}
	}
	if len(o.listeners) == 0 {
		return fmt.Errorf("no address to listen on: %w", o.tolerated)
	}
	return nil
}

// addFamily opens the sockets of one family. Where loopback alone is wanted, one
// socket for all addresses that hears the loopback interface only has all of
// 127.0.0.0/8. If it cannot be had, single addresses have to do.
func (o *opened) addFamily(ctx context.Context, f family) error {
	var partial error
	if f.local() {
		if partial = o.listen(ctx, f, f.all, bindToLoopback); partial == nil {
			return nil
		}
	}
	before := len(o.listeners)
	for _, addr := range f.single() {
		err := o.listen(ctx, f, addr, nil)
		switch {
		case err == nil:
		case lacksFamily(err), addr == f.loopback && !errors.Is(err, ErrInUse):
			o.tolerated = err // the other family is enough
		default:
			return err
		}
	}
	if len(o.listeners) == before || slices.Contains(f.given, f.all) {
		return nil
	}
	if o.partial == nil {
		o.partial = partial
	}
	o.addHost(ctx, f)
	return nil
}

// addHost listens where the host's name leads local programs, too. Another
// program may have the port there: the rest is worth having.
func (o *opened) addHost(ctx context.Context, f family) {
	for _, addr := range hostLoopbacks(ctx) {
		if addr.Is4() == f.all.Is4() && !slices.Contains(f.single(), addr) {
			_ = o.listen(ctx, f, addr, nil)
		}
	}
}

// control prepares a socket before it is bound.
type control func(network, address string, conn syscall.RawConn) error

// listen opens one socket.
func (o *opened) listen(ctx context.Context, f family, addr netip.Addr, prepare control) error {
	config := net.ListenConfig{Control: prepare, KeepAliveConfig: net.KeepAliveConfig{Enable: false}, KeepAlive: -1}
	l, err := machine.From(ctx).Listen(ctx, &config, f.network, net.JoinHostPort(addr.String(), strconv.Itoa(int(o.port))))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%w: %w", ErrInUse, err)
	}
	if err != nil {
		return err
	}
	o.listeners = append(o.listeners, l)
	o.port = uint16(l.Addr().(*net.TCPAddr).Port)
	return nil
}

// addresses lists where the sockets listen.
func (o *opened) addresses() []string {
	var list []string
	for _, l := range o.listeners {
		list = append(list, l.Addr().String())
	}
	return list
}

// lacksFamily: no IPv6, or no IPv4, in this kernel.
func lacksFamily(err error) bool {
	return errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)
}

func closeAll(listeners []net.Listener) {
	for _, l := range listeners {
		_ = l.Close() // nothing to do about it
	}
}
