package server

import (
	"os"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

func stateMetrics(store *statestore.Store) []prometheus.Collector {
	if store == nil {
		return nil
	}
	gauge := func(name, help string, read func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, read)
	}
	counter := func(name, help string, read func(statestore.Writes) float64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return read(store.Writes()) })
	}
	return []prometheus.Collector{
		gauge("fjord_state_unwritable", "1 while the state file cannot be written, or its disk is full.", func() float64 {
			if store.Unwritable() != nil {
				return 1
			}
			return 0
		}),
		gauge("fjord_state_file_bytes", "Size of the state file.", func() float64 {
			file, err := os.Stat(store.Path())
			if err != nil {
				return 0
			}
			return float64(file.Size())
		}),
		gauge("fjord_state_free_bytes", "Space left on the disk of the state file.", func() float64 { return float64(store.Space().Free) }),
		counter("fjord_state_writes_total", "Attempts to commit changes to the state file.", func(x statestore.Writes) float64 { return float64(x.Attempts) }),
		counter("fjord_state_write_failures_total", "Attempts that have failed.", func(x statestore.Writes) float64 { return float64(x.Failures) }),
		counter("fjord_state_write_seconds_total", "Time that the attempts have taken.", func(x statestore.Writes) float64 { return x.Took.Seconds() }),
	}
}
