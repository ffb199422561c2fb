package config

import (
	"bytes"
	"encoding/binary"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// join is `cat` of files.
func join(files ...[]byte) []byte { return bytes.Join(files, nil) }

func marked(file []byte) []byte { return join([]byte(byteOrderMark), file) }

func wide(file []byte) []byte { return []byte(asUTF16(binary.LittleEndian, string(file))) }

// cut drops the newline at the end of a file.
func cut(file []byte) []byte { return bytes.TrimRight(file, "\n") }

func der(t *testing.T, file []byte) []byte {
	t.Helper()
	block, _ := pem.Decode(file)
	if block == nil {
		t.Fatal("no PEM")
	}
	return block.Bytes
}

// indented is a file as it ends up in a block of YAML.
func indented(file []byte) []byte {
	return []byte("  " + strings.ReplaceAll(string(cut(file)), "\n", "\n  ") + "\n")
}

// saved is a file that OpenSSL wrote, with the password x.
func saved(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// TestKeyPairAsPeopleSaveIt: the whole chain is read, or the error names the cause.
func TestKeyPairAsPeopleSaveIt(t *testing.T) {
	cert, key := pair(t)
	issuer, _ := pair(t)
	for name, tc := range map[string]struct {
		cert, key []byte
		chain     int
		want      string
	}{
		"clean":                        {join(cert, issuer), key, 2, ""},
		"CRLF":                         {bytes.ReplaceAll(join(cert, issuer), []byte("\n"), []byte("\r\n")), key, 2, ""},
		"mark before the key":          {cert, marked(key), 1, ""},
		"mark before the issuer":       {join(cert, marked(issuer)), key, 2, ""},
		"indented issuer and key":      {join(cert, indented(issuer)), indented(key), 2, ""},
		"key and chain in one file":    {join(key, cert, issuer), join(key, cert, issuer), 2, ""},
		"mark before the certificate":  {marked(join(cert, issuer)), key, 2, ""},
		"no newline between the two":   {join(cut(cert), issuer), key, 2, ""},
		"wrong order":                  {join(issuer, cert), key, 0, "is number 2 in its file, and has to be the first"},
		"encrypted key":                {cert, saved(t, "encrypted-pkcs8.pem"), 0, "the private key is encrypted"},
		"encrypted key, the older way": {cert, saved(t, "encrypted-ec.pem"), 0, "the private key is encrypted"},
		"UTF-16":                       {wide(join(cert, issuer)), wide(key), 2, ""},
		"DER":                          {der(t, cert), key, 0, "the certificate's file is DER, not PEM (openssl x509"},
		"DER key":                      {cert, der(t, key), 0, "the private key's file is DER, not PEM (openssl pkey"},
		"PKCS #12":                     {saved(t, "pair.p12"), saved(t, "pair.p12"), 0, "the certificate's file is PKCS #12"},
		"another key":                  {issuer, key, 0, "tls: private key does not match public key"},
		"no PEM":                       {[]byte("x"), key, 0, "tls: failed to find any PEM data in certificate input"},
	} {
		got, err := KeyPair(tc.cert, tc.key)
		if tc.want == "" && (err != nil || len(got.Certificate) != tc.chain || !bytes.Equal(got.Certificate[0], der(t, cert))) {
			t.Errorf("%s: %d certificates, %v", name, len(got.Certificate), err)
		}
		if tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		}
	}
}

// TestAuthoritiesAsPeopleSaveThem: no authority is left out in silence.
func TestAuthoritiesAsPeopleSaveThem(t *testing.T) {
	a, key := pair(t)
	b, _ := pair(t)
	trusted := pem.EncodeToMemory(&pem.Block{Type: "TRUSTED CERTIFICATE", Bytes: der(t, b)})
	broken := bytes.Replace(b, []byte("MI"), []byte("M!"), 1)
	for name, tc := range map[string]struct {
		file []byte
		want string
	}{
		"two":                  {join(a, b), ""},
		"mark":                 {marked(join(a, b)), ""},
		"UTF-16":               {wide(join(a, b)), ""},
		"no newline":           {join(cut(a), b, a), ""},
		"indented":             {indented(join(a, b)), ""},
		"comments":             {join([]byte("# old\n"), a, []byte("# new\n"), b), ""},
		"one is broken":        {join(a, broken), "1 of the 2 certificates in the file cannot be read."},
		"one ends too early":   {join(a, b[:len(b)/2]), "1 of the 2 certificates in the file cannot be read."},
		"OpenSSL's other kind": {join(a, trusted), "1 of the 2 certificates in the file cannot be read."},
		"DER":                  {der(t, a), "The file is DER, not PEM (openssl x509 -inform der -in FILE -out NEW converts it)."},
		"a key":                {key, "There is no certificate in the file."},
		"empty":                {nil, "There is no certificate in the file."},
	} {
		if got := authoritiesFault(tc.file); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}
