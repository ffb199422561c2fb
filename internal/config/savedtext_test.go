package config

import (
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
)

// asUTF16 saves a text as Windows' "Unicode" does.
func asUTF16(order binary.AppendByteOrder, text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(byteOrderMark + text)) {
		data = order.AppendUint16(data, unit)
	}
	return string(data)
}

// loadSaved loads with files that hold what is given, byte for byte.
func loadSaved(e env, files map[string]string) (Config, []string, error) {
	sys := testSystem(e)
	sys.ReadFile = func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return []byte(text), nil
		}
		return nil, fmt.Errorf("open %s: %w", path, os.ErrNotExist)
	}
	c, notes, err := Load(sys, nil)
	var lines []string
	for _, n := range notes {
		lines = append(lines, n.Message)
	}
	return c, lines, err
}

// TestRawKeyKeepsItsBytes: links and sealed records depend on the key, however it begins.
func TestRawKeyKeepsItsBytes(t *testing.T) {
	for _, key := range []string{
		"\x9a\x00\x13\xd8\x07\xc3",
		"\xff\xfe\x9a\x00\x13\xd8\x07\xc3",
		"\xfe\xff\x00\x9a\xd8\x13\xc3\x07",
		"\xff\xfea\x00\x01\x00", // valid UTF-16, with a control character
		"\xfe\xff\x00a\x00bc",   // printable but for the odd byte
	} {
		c, _, err := loadSaved(on(env{"FJ_SECRET_KEY_BASE_FILE": "/saved"}), map[string]string{"/saved": key})
		if got := string(c.SecretKeyBase); err != nil || got != key {
			t.Errorf("%q: %q, %v", key, got, err)
		}
	}
}

// TestEndlessFiles: the error names the variable, the file and the limit.
func TestEndlessFiles(t *testing.T) {
	const endless = "/dev/zero"
	for name, e := range map[string]env{
		"FJ_SECRET_KEY_BASE_FILE": {"FJ_SECRET_KEY_BASE_FILE": endless},
		"FJ_SSL_CERT_PATH":        {"FJ_SSL_CERT_PATH": endless, "FJ_SSL_KEY_PATH": endless},
	} {
		sys := testSystem(on(e))
		sys.ReadFile = OS().ReadFile

		_, _, err := Load(sys, nil)
		if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), endless+": the file is larger than 4 MiB") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSecretsAsPeopleSaveThem: each way to save a secret gives that secret, a warning
// that names variable and cause, or an error that does.
func TestSecretsAsPeopleSaveThem(t *testing.T) {
	const token, cookie, key = "FJ_SERVER_API_TOKEN", "FJ_DIST_COOKIE", "FJ_SECRET_KEY_BASE"
	secrets := map[string]func(Config) Secret{
		token: func(c Config) Secret { return c.ServerAPIToken }, cookie: func(c Config) Secret { return c.Dist.Cookie }, key: func(c Config) Secret { return c.SecretKeyBase },
	}
	all := []string{token, cookie, key}
	const random = "\xff\xfe\x9a\x00\x13\xd8\x07\xc3\x20"
	for _, tc := range []struct {
		names         []string
		file          bool
		saved, want   string
		warning, fail string // the cause, in a note or a problem
	}{
		{all, true, "secret", "secret", "", ""},
		{all, true, "secret\r\n", "secret", "", ""},
		{all, true, "\ufeffsecret\r\n", "secret", "", ""},
		{all, true, asUTF16(binary.LittleEndian, "secret\r\n"), "secret", "", ""},
		{all, true, asUTF16(binary.BigEndian, "gehéim\n"), "gehéim", "", ""},
		{all, false, `"secret"`, `"secret"`, "is in quotes", ""},
		{all, true, "'secret'\n", "'secret'", "is in quotes", ""},
		{all, false, " secret", " secret", "begins with white space", ""},
		{all, false, "sec\u200bret", "sec\u200bret", "cannot be seen", ""},
		{all, false, `it's "so"`, `it's "so"`, "", ""},
		{[]string{token, cookie}, true, "geh\xe9im\n", "geh\xe9im", "is not UTF-8", ""},
		{[]string{key}, true, random, random, "is UTF-16", ""},
		{[]string{key}, true, random[2:], random[2:], "", ""},
		{[]string{cookie, key}, false, "secret\r", "secret\r", "ends with a carriage return", ""},
		{[]string{cookie, key}, false, "secret ", "secret ", "ends with white space", ""},
		{[]string{cookie, key}, true, "s\x00e\x00c\x00", "s\x00e\x00c\x00", "is UTF-16", ""},
		{[]string{token}, false, "secret\r", "", "", "ends with a carriage return"},
		{[]string{token}, false, "secret ", "", "", "ends with white space"},
		{[]string{token}, true, "secret \n \r\n", "secret", "", ""},
		{[]string{token}, true, "s\x00e\x00c\x00", "", "", "is UTF-16"},
		{[]string{token}, false, "\xff\xfesecret", "", "", "is UTF-16"},
		{[]string{token}, false, "\ufeffsecret", "", "", "begins with a byte-order mark"},
		{[]string{token}, true, "# for production\nsecret\n", "", "", "cannot be seen"},
	} {
		for _, name := range tc.names {
			e, by := on(env{name: tc.saved}), name
			if tc.file {
				by = name + "_FILE"
				e = on(env{by: "/saved"})
			}
			c, notes, err := loadSaved(e, map[string]string{"/saved": tc.saved})
			if tc.fail != "" {
				if err == nil || !strings.HasPrefix(err.Error(), by+": ") || strings.Count(err.Error(), tc.fail) != 1 || strings.Contains(err.Error(), "secret") {
					t.Errorf("%s=%q: error %v, want %q once", by, tc.saved, err, tc.fail)
				}
				continue
			}
			if got := string(secrets[name](c)); err != nil || got != tc.want {
				t.Errorf("%s=%q: %q, %v; want %q", by, tc.saved, got, err, tc.want)
			}
			text := strings.Join(notes, "\n")
			if tc.warning == "" && text != "" || !strings.Contains(text, tc.warning) || tc.warning != "" && !strings.Contains(text, by) {
				t.Errorf("%s=%q: notes %q, want %q", by, tc.saved, notes, tc.warning)
			}
			if strings.Contains(text, "secret") {
				t.Errorf("%s: a note tells the secret: %q", by, text)
			}
		}
	}
}

func TestHostAsPeopleWriteIt(t *testing.T) {
	for text, want := range map[string]string{ // "": an error
		"media.example.com": "media.example.com", "media.example.com/x/": "media.example.com/x/", "[::1]:5002": "[::1]:5002",
		"https://media.example.com": "media.example.com", "http://media.example.com:8080/": "media.example.com:8080", "wss://media.example.com/x": "media.example.com/x",
		`"media.example.com"`: "media.example.com", "media.example.com\r": "media.example.com", "\ufeffmedia.example.com ": "media.example.com",
		`"https://media.example.com/"`: "media.example.com",
		"https://":                     "", "a.example.com b.example.com": "", "a.example.com,b.example.com": "", `media.example.com"`: "",
	} {
		c, notes, err := loadSaved(env{"FJ_HOST": text}, nil)
		if want == "" {
			if err == nil || !strings.HasPrefix(err.Error(), "FJ_HOST: ") {
				t.Errorf("%q: host %q, %v", text, c.Host, err)
			}
			continue
		}
		if err != nil || c.Host != want {
			t.Errorf("%q: host %q, %v; want %q", text, c.Host, err, want)
		}

		secure := strings.HasPrefix(unquote(text), "https://") || strings.HasPrefix(text, "wss://")
		if dropped := unquote(text) != want && !secure; dropped != (len(notes) == 1) || c.PublicHTTPS != secure {
			t.Errorf("%q: HTTPS %t, notes %q", text, c.PublicHTTPS, notes)
		}
	}
}

func TestOnlyASchemeWithoutEffectDrawsAWarning(t *testing.T) {
	for _, test := range []struct {
		text     string
		warnings int
	}{
		{"https://media.example.com", 0},
		{"HTTPS://media.example.com:8443/", 0},
		{"http://media.example.com", 1},
		{" https://media.example.com", 1},
		{"https://media.example.com ", 1},
	} {
		_, notes, err := loadSaved(env{"FJ_HOST": test.text}, nil)
		if err != nil || len(notes) != test.warnings {
			t.Errorf("%q: notes %q, %v", test.text, notes, err)
		}
	}
}

// TestWhatCannotBeSeenIsTold: an error that shows a value says what its reader overlooks.
func TestWhatCannotBeSeenIsTold(t *testing.T) {
	for text, want := range map[string]string{
		"8080 ": "; the value ends with white space", "8080\r": "; the value ends with a carriage return, as lines do that were saved on Windows",
		"\ufeff8080": "; the value begins with a byte-order mark", "x": "", "": "",
	} {
		const fix = "Fix: set FJ_PORT to a number from 1 to 65535"
		lines := problems(t, env{"FJ_PORT": text})
		if len(lines) != 1 || !strings.HasSuffix(lines[0], fix+want) {
			t.Errorf("%q: %q", text, lines)
		}
	}
}

// TestQuotesOfEnvFiles: `docker run --env-file` hands on the quotes of the file.
func TestQuotesOfEnvFiles(t *testing.T) {
	c, _, err := loadSaved(env{
		"FJ_PORT": `"8081"`, "FJ_CHECK_ORIGIN": `"a.example.com b.example.com"`, "FJ_STRUCTURED_LOGGING": `'true'`, "FJ_SERVER_API_TOKEN_FILE": `"/t"`, "FJ_RESOURCES_BASE_PATH": `"/x y"`,
	}, map[string]string{"/t": "secret"})
	if err != nil || c.Port != 8081 || c.CheckOrigin.String() != "a.example.com b.example.com" || !c.StructuredLogging || c.ServerAPIToken != "secret" || c.ResourcesBasePath != "/x y" {
		t.Errorf("%+v, %v", c, err)
	}
}

// TestListsTakeCommasSpacesAndLines: all lists are separated in the same ways.
func TestListsTakeCommasSpacesAndLines(t *testing.T) {
	for _, tc := range []struct {
		name, a, b string
		get        func(Config) string
	}{
		{"FJ_DIST_NODES", "f1@a", "f2@b", func(c Config) string { return strings.Join(c.Dist.Nodes, " ") }},
		{"FJ_DIST_QUERY", "a.b", "c.d", func(c Config) string { return strings.Join(c.Dist.Queries, " ") }},
		{"FJ_DIST_STRATEGY_NAME", "GOSSIP", "NODES_LIST", func(c Config) string { return strings.Join(c.Dist.Strategies, " ") }},
		{"FJ_DIST_RESOURCE_TYPES", "srv", "a", func(c Config) string { return strings.Join(c.Dist.ResourceTypes, " ") }},
		{"FJ_DIST_ALLOW", "f[0-9]{1,2}@.*", "g@(a|b)", func(c Config) string { return c.Dist.Allow.String() }},
		{"FJ_WEBHOOK_ALLOW", "a.b", "c.d", func(c Config) string { return c.WebhookAllow.String() }},
		{"FJ_CHECK_ORIGIN", "a.b", "//c.d:80", func(c Config) string { return c.CheckOrigin.String() }},
		{"FJ_COMPONENTS_USED", "hls", "file", func(c Config) string { return strings.Join(c.ComponentsUsed, " ") }},
		{"ERL_EPMD_ADDRESS", "127.0.0.1", "::1", func(c Config) string { return strings.ReplaceAll(c.Dist.EPMDAddress, ",", " ") }},
	} {
		for _, separator := range []string{" ", ",", ", ", "\n", "\r\n", ",\r\n", "\t", "\u00a0"} {
			c, _, err := loadSaved(on(env{tc.name: tc.a + separator + tc.b + separator}), nil)
			if err != nil {
				t.Errorf("%s, %q between entries: %v", tc.name, separator, err)
			} else if diff := cmp.Diff(tc.a+" "+tc.b, tc.get(c)); diff != "" {
				t.Errorf("%s, %q between entries: %s", tc.name, separator, diff)
			}
		}
	}
}

func TestMarkBeforeAVariablesName(t *testing.T) {
	sys := testSystem(nil)
	sys.Environ = func() []string { return []string{"\ufeffFJ_SERVER_API_TOKEN=secret"} }
	c, _, err := Load(sys, nil)
	if err != nil || refused(c.Refusals()) != "FJ_SERVER_API_TOKEN" || !strings.Contains(c.Refusals().Error(), "byte-order mark") {
		t.Error(c.Refusals(), err)
	}
}
