package config

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// pemBoundary is the first or the last line of a PEM block (RFC 7468). Go overlooks those
// that do not begin their line: after a byte-order mark, after white space, and where
// files were joined of which the first had no newline at its end.
var pemBoundary = regexp.MustCompile(`-----(BEGIN|END) [A-Z0-9 ]+-----`)

// pemCertificate begins a certificate, also by the names that OpenSSL has for others.
var pemCertificate = regexp.MustCompile(`-----BEGIN ([A-Z0-9]+ )?CERTIFICATE-----`)

// boundariesOnLines puts each boundary at the beginning of a line.
func boundariesOnLines(data []byte) []byte { return pemBoundary.ReplaceAll(data, []byte("\n$0")) }

// KeyPair is tls.X509KeyPair for files as people save them, with errors that name the
// cause. The first certificate has to be readable as it is: other programs look for it
// in the same file, and `fjord health` does.
func KeyPair(certPEM, keyPEM []byte) (tls.Certificate, error) {
	chain, key := boundariesOnLines(certPEM), boundariesOnLines(keyPEM)
	pair, err := tls.X509KeyPair(certPEM, key)
	if err != nil {
		if cause := pairFault(certPEM, chain, keyPEM, key); cause != "" {
			err = errors.New(cause)
		}
		return tls.Certificate{}, err
	}
	if whole, err := tls.X509KeyPair(chain, key); err == nil {
		return whole, nil
	}
	return pair, nil
}

// pairFault says why a pair cannot be used, where Go's error leads astray; else "".
// chain and key are the files with boundaries on lines.
func pairFault(certFile, chain, keyFile, key []byte) string {
	if cause := notPEM(certFile); cause != "" {
		return "the certificate's file " + cause
	}
	if cause := notPEM(keyFile); cause != "" {
		return "the private key's file " + cause
	}
	if encrypted(key) {
		return "the private key is encrypted, and Fjord cannot prompt for its password: save it without one (openssl pkey -in FILE -out NEW)"
	}
	for i, certificate := range certificates(chain) {
		if _, err := tls.X509KeyPair(pem.EncodeToMemory(certificate), key); err != nil {
			continue
		}
		switch {
		case i > 0:
			return fmt.Sprintf("the certificate of the private key is number %d in its file, and has to be the first: its issuers follow it", i+1)
		case bytes.HasPrefix(certFile, []byte(byteOrderMark)):
			return "the certificate's file begins with a byte-order mark: save it as UTF-8 without one"
		}
		return "the first certificate's BEGIN and END are not on lines of their own"
	}
	return ""
}

// notPEM recognizes the other forms in which certificates and keys are handed out.
func notPEM(data []byte) string {
	if pemBoundary.Match(data) {
		return ""
	}
	if utf16Order(string(data)) != nil || pemBoundary.Match(bytes.ReplaceAll(data, []byte{0}, nil)) {
		return "is UTF-16: save it as UTF-8"
	}
	var outer, first asn1.RawValue
	if _, err := asn1.Unmarshal(data, &outer); err != nil || outer.Tag != asn1.TagSequence {
		return ""
	}
	if _, err := asn1.Unmarshal(outer.Bytes, &first); err == nil && first.Tag == asn1.TagInteger && bytes.Equal(first.Bytes, []byte{3}) {
		return "is PKCS #12 (.pfx, .p12), not PEM (openssl pkcs12 -in FILE -nodes -out NEW converts it)"
	}
	if _, err := x509.ParseCertificate(data); err == nil {
		return "is DER, not PEM (openssl x509 -inform der -in FILE -out NEW converts it)"
	}
	return "is DER, not PEM (openssl pkey -inform der -in FILE -out NEW converts it)"
}

func encrypted(key []byte) bool {
	for block, rest := pem.Decode(key); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return true
		}
	}
	return false
}

// certificates are the blocks of a file that hold one.
func certificates(data []byte) (list []*pem.Block) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			list = append(list, block)
		}
	}
	return list
}

// authoritiesFault says why certificates of authorities cannot all be used; "": they can.
// Those that are left out of a pool would show as `unknown authority` on each link.
func authoritiesFault(data []byte) string {
	if cause := notPEM(data); cause != "" {
		return "The file " + cause + "."
	}
	all, good := len(pemCertificate.FindAll(data, -1)), 0
	for _, block := range certificates(boundariesOnLines(data)) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			good++
		}
	}
	switch {
	case all == 0:
		return "There is no certificate in the file."
	case good < all:
		return fmt.Sprintf("%d of the %d certificates in the file cannot be read.", all-good, all)
	}
	return ""
}
