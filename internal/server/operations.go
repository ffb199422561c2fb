package server

import (
	"net/http"

	"github.com/fjord-media/fjord/http/assets"
	"github.com/fjord-media/fjord/internal/base/lazy"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// readCatalog parses the OpenAPI document once, because a simulated cluster starts many nodes in one
// process. Nothing changes a catalog after it is read.
var readCatalog = lazy.Values(func() (*operations.Catalog, error) {
	document, err := assets.Read("openapi.json")
	if err != nil {
		return nil, err
	}
	return operations.Read(document)
})

// serveOperations makes the operations of REST callable over distribution, where the cookie replaces the API token.
func (s *server) serveOperations(api http.Handler) error {
	if s.node == nil {
		return nil
	}
	catalog, err := readCatalog()
	if err != nil {
		return err
	}
	runner := operations.Runner{Catalog: catalog, Handler: api, Token: string(s.cfg.ServerAPIToken), URLs: diagnostics.URLPolicy(s.cfg)}
	s.cluster.ServeOperations(runner, s.ready)
	return nil
}
