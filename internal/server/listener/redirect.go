package listener

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// maxRedirects bounds limits.open for the redirect port, whose connections end at once.
const maxRedirects = 200

// openRedirect binds the redirect port. Unless the operator has asked for it, it is optional.
func (f *Listeners) openRedirect(ctx context.Context) (err error) {
	if f.cfg.RedirectPort == 0 {
		return nil
	}
	f.redirect, err = listen(ctx, "FJ_REDIRECT_PORT", "FJ_IP", f.cfg.IP, f.cfg.RedirectPort)
	if err != nil && !f.cfg.IsSet("FJ_REDIRECT_PORT") {
		f.log.Info(fmt.Sprintf("HTTP is not redirected to HTTPS: %v", err))
		return nil
	}
	return err
}

// ServeRedirect serves the redirect port with a handler, and reports whether that port is open.
func (f *Listeners) ServeRedirect(h http.Handler) bool {
	if f.redirect == nil {
		return false
	}
	f.answer("redirect", f.redirect, h, false, min(f.limits.open, maxRedirects))
	return true
}

// RedirectTo sends every request to HTTPS at address, host[:port][/path]. The request's Host
// header is ignored, so the port cannot be used to redirect to other sites.
func RedirectTo(address string) http.Handler {
	host, _, _ := strings.Cut(address, "/")
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		target := r.URL.RequestURI()
		if !strings.HasPrefix(target, "/") {
			target = "/"
		}
		w.Header().Set("Connection", "close")
		w.Header().Set("Location", "https://"+host+target)
		w.WriteHeader(http.StatusPermanentRedirect) // unlike 301, it keeps the method
	})
}
