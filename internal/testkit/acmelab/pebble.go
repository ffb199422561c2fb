package acmelab

import (
	"encoding/json"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/letsencrypt/pebble/v2/ca"
	"github.com/letsencrypt/pebble/v2/db"
	"github.com/letsencrypt/pebble/v2/va"
	"github.com/letsencrypt/pebble/v2/wfe"
)

// pebbleVariable holds the settings of a test binary that is started again as the CA. Pebble
// needs a process of its own, because its validation must come from the CA's network namespace.
const pebbleVariable = "FJORD_PEBBLE"

type pebbleSettings struct {
	Options
	Dir string
}

func init() {
	if text, ok := os.LookupEnv(pebbleVariable); ok {
		log.Fatal(runPebble(text))
	}
}

func runPebble(text string) error {
	var s pebbleSettings
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return err
	}
	logger, store := log.Default(), db.NewMemoryStore()

	// Pebble picks a random profile for an order that names none, so both are alike.
	profile := ca.Profile{ValidityPeriod: uint64(s.Validity.Seconds())}
	issuer := ca.New(logger, store, "", "ecdsa", 0, 1, map[string]ca.Profile{"default": profile, addressProfile: profile})
	for _, name := range s.Refused {
		if net.ParseIP(name) != nil {
			continue
		}
		if err := store.AddBlockedDomain(name); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(s.Dir, rootFile), issuer.GetRootCert(0).PEM(), 0o644); err != nil {
		return err
	}
	front := wfe.New(logger, store, va.New(logger, 80, 443, true, "", store), issuer, []string{caName}, true, false, 1, 1)
	server := &http.Server{Handler: addressPolicy(s.Refused, front.Handler()), ReadHeaderTimeout: time.Minute}
	return server.ListenAndServeTLS(filepath.Join(s.Dir, directoryFile), filepath.Join(s.Dir, "key.pem"))
}
