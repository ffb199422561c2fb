package domain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/base/sandbox"
	"github.com/fjord-media/fjord/internal/config"
)

// fault is why an attempt failed, and what the operator can do.
type fault struct {
	cause, fix string
	free       bool          // it counts against no rate limit of the CA
	inDNS      bool          // other DNS records may fix it
	limited    bool          // it is a rate limit
	paused     bool          // that limit does not end by itself
	atLeast    time.Duration // until the retry
	exactly    time.Duration // replaces the backoff
}

// diagnose explains an error of the ACME client, given what the name resolves to here.
func diagnose(cfg config.Config, err error, v view) *fault {
	if later, ok := errors.AsType[retryAfterError](err); ok {
		f := diagnose(cfg, later.error, v)
		f.atLeast = min(later.wait, 7*24*time.Hour) // Let's Encrypt's longest limit
		return f
	}
	var (
		problem    acme.Problem
		unverified *tls.CertificateVerificationError
		request    *url.Error
		path       *fs.PathError
	)
	switch directory := cfg.ACME.Directory; {
	case errors.As(err, &problem):
		return refusal(cfg, problem, v)
	case errors.As(err, &unverified):
		return &fault{
			cause: fmt.Sprintf("The CA at %s is not trusted: %v.", directory, unverified.Err), free: true,
			fix: "Install the package ca-certificates and check the clock. For a private CA, set FJ_ACME_CA_CERT_PATH to its root certificate. Then restart Fjord.",
		}
	case errors.As(err, &request):
		return &fault{
			cause: fmt.Sprintf("The CA at %s cannot be reached: %v.", directory, request.Err), free: true, inDNS: true,
			fix: "Allow outgoing HTTPS and DNS, or set HTTPS_PROXY. Check FJ_ACME_DIRECTORY.",
		}
	case errors.As(err, &path):
		return storageFault(cfg, err)
	case errors.Is(err, errInternalName):
		return &fault{cause: "Public CAs do not certify internal names.", fix: "Set FJ_DOMAIN to a public name, or FJ_ACME_DIRECTORY to a private CA."}
	case errors.Is(err, context.DeadlineExceeded):
		return otherFault(fmt.Errorf("the CA did not finish within %v", attemptLimit))
	}
	return otherFault(err)
}

// refusal explains a problem document of the CA (RFC 8555 §6.7).
func refusal(cfg config.Config, p acme.Problem, v view) *fault {
	kind := strings.TrimPrefix(p.Type, acme.ProblemTypeNamespace)
	length := 500
	if isPause(p) {
		length = 2000 // the link has a token with the name in it
	}

	said := fmt.Sprintf("%.*q (%.50s).", length, p.Detail, kind)
	if failedValidation(p) {
		f := validationFault(cfg, p, v)
		f.cause += " The CA reports " + said
		f.inDNS = true
		return f
	}
	f := &fault{cause: "The CA refuses: " + said, fix: "Follow the CA's message, or set FJ_ACME_DIRECTORY to another CA."}
	switch p.Type {
	case acme.ProblemTypeRateLimited:
		f.fix, f.limited, f.paused, f.atLeast = limitFix(cfg, p), true, isPause(p), longestRetry
	case acme.ProblemTypeCAA:
		f.fix = "Allow this CA in the CAA records of the domain and its parents."
	case acme.ProblemTypeRejectedIdentifier, acme.ProblemTypeUnsupportedIdentifier:
		f.fix = "Set FJ_DOMAIN to a public name that you control."
		if isAddress(cfg.Domain) {
			f.fix = "Use a public address, and a CA that certifies addresses, such as Let's Encrypt."
		}
	case acme.ProblemTypeInvalidContact, acme.ProblemTypeUnsupportedContact:
		f.fix = "Correct or unset FJ_ACME_EMAIL."
	case acme.ProblemTypeExternalAccountRequired:
		f.fix = "Fjord has no external account binding: use another CA, or FJ_SSL_CERT_PATH."
	case acme.ProblemTypeServerInternal:
		f.fix = "The fault is at the CA: check its status page."
	}
	return f
}

const unpauseFix = "Then open the link in the CA's message."

// limitFix is the fix of a rate limit whose cause this run has not seen.
func limitFix(cfg config.Config, p acme.Problem) string {
	if !followsFailures(p) {
		return fmt.Sprintf("Wait for the rate limit to end, and keep %s across restarts.", cfg.ACME.StoragePath)
	}

	fix := fmt.Sprintf("Earlier validations have failed, so make sure that %s leads to this machine. %s", cfg.Domain, openPortFix(cfg))
	if isPause(p) {
		fix += " " + unpauseFix
	}
	return fix
}

// behind keeps the fault that has led to a rate limit in the message, because waiting does not fix it.
func (limit *fault) behind(cause *fault) *fault {
	f := *limit
	f.cause, f.fix, f.inDNS = cause.cause+" "+limit.cause, cause.fix, cause.inDNS
	if limit.paused {
		f.fix += " " + unpauseFix
	}
	return &f
}

func openPortFix(cfg config.Config) string {
	switch {
	case cfg.IP.IsLoopback():
		return fmt.Sprintf("Unset FJ_IP: Fjord listens on %s only.", cfg.IP)
	case cfg.Port != 443:
		return fmt.Sprintf("CAs validate on ports 443 and 80 only: forward TCP port 443 to FJ_PORT (%d), or open port 80 for FJ_REDIRECT_PORT. "+
			"If a web server such as nginx has those ports, set FJ_HTTPS=proxy instead.", cfg.Port)
	}
	return "Open TCP port 443 to the whole Internet in every firewall, including your provider's."
}

// couldNotConnect also knows the failures that lack the type that RFC 8555 has for them. Let's Encrypt
// calls it malformed if a server has only IPv6.
func couldNotConnect(p acme.Problem) bool {
	return p.Type == acme.ProblemTypeConnection || strings.HasPrefix(p.Detail, "Failed to connect") || strings.Contains(p.Detail, "Unable to contact")
}

// validationFault explains why the CA did not reach this process under the name.
func validationFault(cfg config.Config, p acme.Problem, v view) *fault {
	name, foreign := cfg.Domain, v.foreign()
	connected, open := !couldNotConnect(p), openPortFix(cfg)
	switch {
	case isAddress(name):
		return addressFault(name, connected, v, open)
	case len(v.records) == 0:
		return unresolvedFault(name, v)
	case p.Type == acme.ProblemTypeDNS:
		return &fault{
			cause: fmt.Sprintf("%s resolves to %s here, but the CA finds no usable DNS record.", name, joinAddrs(v.records)),
			fix:   "Publish a public address in public DNS, and check DNSSEC. A new record can take some minutes.",
		}
	case len(v.elsewhere()) == len(v.records) && !cfg.MediaFollowsDomain():
		return &fault{
			cause: fmt.Sprintf("%s resolves to a proxy or another server at %s, which does not pass the validation to this machine.", name, joinAddrs(v.records)),
			fix:   "Point the DNS records at this machine. A proxy or CDN that terminates TLS must forward /.well-known/acme-challenge/ on port 80.",
		}
	case len(v.elsewhere()) > 0:
		return elsewhereFault(name, v.elsewhere(), v)
	case len(foreign) > 0 && len(foreign) < len(v.records) && !foreign[0].Is4():
		return elsewhereFault(name, foreign, v) // CAs prefer IPv6, which this machine lacks
	case connected:
		return &fault{
			cause: fmt.Sprintf("Another server responds for %s at %s.", name, joinAddrs(v.records)),
			fix:   "Point the DNS records at this machine, without a proxy or CDN that terminates TLS. " + open,
		}
	case cfg.Port != 443:
		return &fault{cause: fmt.Sprintf("The CA does not reach Fjord through port 443 or 80 at %s, which %s resolves to.", joinAddrs(v.records), name), fix: open}
	case len(foreign) > 0:
		return &fault{
			cause: fmt.Sprintf("Port 443 is closed at %s, which %s resolves to. This machine (%s) may be behind NAT.", joinAddrs(foreign), name, joinAddrs(v.own)),
			fix:   "If that is not your public address, correct the DNS records. Otherwise forward the port to this machine. " + open,
		}
	}
	return &fault{cause: fmt.Sprintf("Port 443 is closed: %s resolves to this machine (%s), but the CA cannot connect.", name, joinAddrs(v.records)), fix: open}
}

// addressFault is validationFault for an address, in which DNS has no part. open says how to open the port.
func addressFault(address string, connected bool, v view, open string) *fault {
	f := &fault{cause: "The CA cannot connect to " + address + ".", fix: open}
	if connected {
		f.cause = "Another server responds at " + address + "."
	}

	if len(v.foreign()) > 0 {
		f.cause += fmt.Sprintf(" This machine has other addresses (%s).", joinAddrs(v.own))
		f.fix = "If that is not its public address, correct the setting that names it. Otherwise forward the port to this machine. " + open
	}
	return f
}

func unresolvedFault(name string, v view) *fault {
	f := &fault{cause: name + " has no DNS record that other machines can use.", fix: "Add an A or AAAA record with this server's public address"}
	if len(v.own) > 0 && isPublic(v.own[0]) {
		f.fix += ", " + v.own[0].String()
	}
	f.fix += "."
	return f
}

func elsewhereFault(name string, elsewhere []netip.Addr, v view) *fault {
	return &fault{
		cause: fmt.Sprintf("DNS points elsewhere: %s resolves to %s, but this machine has %s.", name, joinAddrs(elsewhere), joinAddrs(v.own)),
		fix:   "Change or delete that A or AAAA record.",
	}
}

// missingServerFault explains a failed validation while a record has no node behind it.
func missingServerFault(cfg config.Config, err error, v view, first bool) *fault {
	p, _ := errors.AsType[acme.Problem](err)
	f := &fault{
		cause: fmt.Sprintf("%s has more address records than connected nodes that serve it, and the CA may use any record. No such node has %s. The CA reports %.500q.",
			cfg.Domain, joinAddrs(v.foreign()), p.Detail),
		fix: "Start, connect or upgrade the missing server, or delete its record. Either triggers a retry.", inDNS: true,
	}
	if first { // stays below the CA's rate limit until all servers run
		f.atLeast = 4 * time.Minute
	}
	return f
}

func storageFault(cfg config.Config, err error) *fault {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return &fault{
			cause: fmt.Sprintf("The disk is full: %v.", err), free: true,
			fix: fmt.Sprintf("Free some space for %s, or set FJ_ACME_STORAGE_PATH to a folder on another disk.", cfg.ACME.StoragePath),
		}
	}
	fix := sandbox.Advice(cfg.ACME.StoragePath, err)
	if fix == "" {
		fix = fmt.Sprintf("Let user %d write to %s, or set FJ_ACME_STORAGE_PATH to another folder.", os.Getuid(), cfg.ACME.StoragePath)
	}
	return &fault{cause: fmt.Sprintf("The storage is not writable: %v.", err), free: true, fix: fix}
}

// clockFault prevents a loop of renewals, which would exhaust the CA's weekly limit.
func clockFault(c *x509.Certificate) *fault {
	return &fault{
		cause: fmt.Sprintf("The CA has just issued it for %s to %s, but it is %s here.", date(c.NotBefore), date(c.NotAfter), date(time.Now())),
		fix:   "Set this machine's clock.", atLeast: min(lifetime(c)/3, 48*time.Hour),
	}
}

func otherFault(err error) *fault {
	return &fault{cause: fmt.Sprintf("The request failed: %.500s.", err), fix: "Check that FJ_ACME_DIRECTORY is an ACME directory, and the CA's status page."}
}
