package netem

import (
	"context"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Connect carries the IPv4 packets of one TUN device to another, over a link that is perfect until
// Set. failed gets the error that ends reading, unless tasks was stopped before the device was closed.
func Connect(tasks *run.Group, from, to *os.File, failed func(error)) *Link {
	link, wake := &Link{}, make(chan struct{}, 1)
	link.Set(Shape{}, 0, 0, time.Now())
	tasks.Go("receive", func(ctx context.Context) error {
		buffer := make([]byte, 1<<16)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				if ctx.Err() == nil {
					failed(err)
				}
				return nil
			}
			if n >= 20 && buffer[0]>>4 == 4 && link.Admit(append([]byte(nil), buffer[:n]...), time.Now()) {
				select {
				case wake <- struct{}{}:
				default:
				}
			}
		}
	})
	tasks.Go("deliver", func(ctx context.Context) error {
		for {
			data, wait := link.Next(time.Now())
			if data != nil {
				_, _ = to.Write(data) // a device that is down loses it
				continue
			}
			select {
			case <-ctx.Done():
				return nil
			case <-wake:
			case <-time.After(wait):
			}
		}
	})
	return link
}
