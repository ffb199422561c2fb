// Package fjord_test checks the architecture: who imports whom, and the rules
// of the house that a compiler does not know. It parses the files itself: the
// answer of `go list` would be cached, and a new violation missed.
package fjord_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/fjord-media/fjord"

// rule says what the packages of one folder may import of ours. Patterns are
// folders; "x/..." is x and everything below it.
type rule struct {
	folder string
	may    []string
}

// rules is the table of docs/develop/architecture.md. The first match counts.
func rules() []rule {
	return []rule{
		{"cmd/fjord", []string{"internal/cli"}},
		{"internal/cli", []string{
			"internal/server", "internal/diagnostics", "internal/listener", "config", "epmd", "http", "http/token", "node", "node/etf", "sfu/transport",
			"internal/clusterkey", "internal/component/store", "internal/envfile", "internal/loadtest", "internal/mediaclient", "internal/overview", "internal/run", "internal/logx", "internal/statestore",
		}},
		{"internal/server", []string{
			"internal/budget", "internal/unexported", "internal/clusterkey", "internal/listener", "internal/diagnostics", "internal/domain", "config", "cluster", "http", "http/token", "node", "room", "sfu",
			"internal/actor", "internal/addressrule", "internal/sharedrecord", "internal/participant/...", "internal/telephony", "internal/archive", "internal/hostrec", "internal/callreport", "internal/component/...", "internal/devmode", "internal/overview", "internal/run", "internal/logx",
			"internal/diskcopy", "internal/diskspace", "internal/hugepage", "internal/admit", "internal/roomstore", "internal/statestore", "internal/eventlog", "internal/eventcluster", "internal/nodes", "internal/notification", "internal/operations", "http/assets",
			"internal/livekit/lkpb",
		}},
		{"internal/diagnostics", []string{
			"internal/clusterkey", "node/dist", "config", "cluster", "http", "http/token", "node", "room", "sfu", "sfu/tally",
			"internal/component/store", "internal/diskspace", "internal/domain", "internal/history", "internal/overview", "internal/run", "internal/statestore",
		}},
		{"internal/listener", []string{"config", "sfu/transport", "internal/rawio", "internal/run", "internal/logx"}},
		{"internal/domain", []string{"config", "internal/machine", "internal/run", "internal/overview", "internal/nodes"}},
		{"internal/clusterkey", nil},
		{"config", []string{"internal/clusterkey", "internal/s3config"}},
		{"config/internal/...", []string{"config"}},
		{"epmd", []string{"internal/run", "internal/logqueue"}},
		{"beam", []string{"node/...", "epmd", "internal/run"}}, // the short way to all of these
		{"node/etf", nil},
		{"node/internal/fast", []string{"internal/rawio", "internal/run"}},
		{"node/dist", []string{"node/etf", "node/internal/fast", "internal/rawio", "internal/run"}},
		{"node/global", []string{"node", "node/etf", "internal/run"}},
		{"node/pg", []string{"node", "node/etf", "node/internal/feed", "internal/run"}},
		{"node/pubsub", []string{"node", "node/etf", "node/pg", "node/internal/feed", "internal/run"}},
		{"node/internal/feed", []string{"internal/run"}},
		{"node/internal/lab", []string{"node", "epmd", "internal/run", "internal/testkit/wait"}}, // for tests
		{"node", []string{"node/etf", "node/dist", "node/internal/fast", "epmd", "internal/run"}},
		{"cluster/internal/membership", []string{"cluster/internal/fishjam", "internal/run"}},
		{"cluster/internal/failover", []string{"cluster/internal/membership", "room"}},
		{"cluster/internal/discovery", []string{"cluster/internal/discovery/heartbeat", "internal/run", "internal/logx"}},
		{"cluster/internal/discovery/heartbeat", []string{"node", "node/etf"}},
		{"cluster/internal/cpuload", []string{"internal/run"}},
		{"cluster/internal/cordon", nil},
		{"cluster/internal/replica", []string{"internal/roomrecord", "cluster/internal/placement", "room", "internal/admit"}},
		{"cluster/internal/resend", nil},
		{"cluster/internal/tombstone", []string{"room", "internal/statestore"}},
		{"cluster/internal/frames", nil},
		{"cluster/internal/outbox", []string{"cluster/internal/replica", "room"}},
		{"cluster/internal/span", []string{"internal/grant", "internal/roomstore", "internal/roomrecord", "internal/agentwire", "cluster/internal/frames", "cluster/internal/membership", "cluster/internal/outbox", "cluster/internal/placement", "cluster/internal/replica", "room", "internal/run", "internal/admit", "internal/statestore"}},
		{"cluster/internal/tunnel", []string{"room", "internal/run", "internal/admit"}},
		{"cluster/internal/placement", []string{"room"}},
		{"cluster/internal/fishjam", []string{"internal/roomattr", "cluster/internal/placement", "node/...", "room", "internal/admit"}},
		{"cluster/internal/command", []string{"room", "internal/jsonvalue", "internal/roomerr", "internal/roomtype"}},
		{"internal/operations", nil},
		{"cluster/internal/erlangapi", []string{"internal/roomerr", "internal/admit", "internal/operations", "internal/notification", "cluster/internal/fishjam", "node", "node/etf", "room", "internal/run"}},
		{"cluster/internal/mesh", []string{"cluster/internal/discovery", "node", "internal/run"}},
		{"cluster", []string{"internal/grant", "internal/roomattr", "internal/roomtype", "internal/roomrecord", "internal/roomstore", "internal/operations", "cluster/internal/...", "node/...", "room", "internal/run", "internal/logx", "internal/actor", "internal/admit", "internal/statestore"}},
		{"room", []string{"internal/unexported", "internal/roomrecord", "internal/roomstore", "internal/roomtype", "sfu/...", "internal/alwaysheard", "internal/jsonvalue", "internal/component", "internal/component/agent", "internal/participant/endpoint", "internal/run", "internal/logx", "internal/actor", "internal/admit", "internal/statestore"}},
		{"internal/addressrule", nil},
		{"internal/sharedrecord", []string{"internal/nodes", "internal/run", "internal/statestore"}},
		{"internal/telephony", []string{
			"internal/admit", "internal/component", "internal/component/sip", "internal/livekit/...", "internal/logx", "internal/nodes", "internal/participant/...",
			"internal/roomerr", "internal/run", "internal/sharedrecord", "room", "sfu",
		}},
		{"http/internal/livekit/phones", []string{"http/internal/livekit/...", "internal/admit", "internal/component", "internal/livekit/...", "internal/telephony", "room"}},
		{"internal/participant", []string{"internal/participant/endpoint", "internal/admit", "internal/component", "internal/livekit/...", "internal/run", "room", "sfu"}},
		{"internal/participant/endpoint", []string{"internal/component", "internal/component/timeline", "internal/livekit/...", "internal/run", "sfu"}},
		{"internal/component/sound", nil},
		{"internal/agentwire", []string{"proto"}},
		{"internal/component/agent", []string{"internal/agentwire", "internal/component/sound", "sfu/...", "proto", "internal/run"}},
		{"internal/component/recording", []string{"internal/component/...", "sfu/...", "node/etf", "internal/run"}},
		{"internal/component/rtmpin", []string{"internal/component/...", "internal/run", "internal/logx"}},
		{"internal/component/...", []string{"internal/addressrule", "internal/roomerr", "internal/component/...", "sfu/...", "internal/run", "internal/rawio", "internal/s3config"}},
		{"internal/s3config", nil},
		{"internal/whipframe", nil},
		{"internal/livekit/lkpb", nil},
		{"internal/livekit", []string{"internal/grant", "internal/roomattr", "internal/livekit/lkpb", "sfu/signal"}},
		{"internal/alwaysheard", nil},
		{"internal/budget", nil},
		{"internal/unexported", nil},
		{"sfu", []string{"internal/budget", "internal/unexported", "internal/grant", "sfu/...", "internal/alwaysheard", "internal/run", "internal/logx", "internal/whipframe"}},
		{"sfu/internal/dialect/fishjam", append(dialectImports(), "sfu/signal", "sfu/internal/eventlog", "sfu/internal/random")},
		{"sfu/internal/dialect", append(dialectImports(), "sfu/signal", "internal/grant")}, // for the values that releases have published there
		{"sfu/internal/dialect/whip", append(dialectImports(), "internal/whipframe")},
		{"sfu/internal/dialect/livekit", append(dialectImports(), "internal/grant", "internal/livekit", "internal/livekit/lkpb", "sfu/internal/datachannel", "sfu/jsep", "internal/logx")},
		{"sfu/internal/dialect/...", dialectImports()},
		{"sfu/internal/testpeer", append(dialectImports(), "sfu/tally", "internal/run")}, // for tests
		{"sfu/internal/connection", []string{
			"sfu/internal/datachannel", "sfu/internal/subscription", "sfu/internal/forward", "sfu/internal/random", "sfu/jsep", "sfu/rtp", "sfu/transport", "sfu/turn", "internal/run",
		}},
		{"sfu/internal/packetbus", nil},
		{"sfu/internal/wakeups", []string{"internal/budget"}},
		{"sfu/internal/subscription", []string{"sfu/internal/forward", "sfu/internal/random", "sfu/jsep"}},
		{"sfu/internal/forward", append(mediaImports(), "sfu/internal/random")},
		{"sfu/...", append(mediaImports(), "sfu/internal/channeldata", "sfu/internal/dtlsrecord", "internal/rawio", "internal/logx")},
		{"http/token", []string{"node/etf"}},
		{"http/internal/access", nil},
		{"internal/notification", []string{"proto", "room", "internal/eventlog"}},
		{"internal/nodes", nil},
		{"internal/devmode", []string{"internal/logx"}},
		{"internal/eventlog", []string{"internal/diskspace", "internal/nodes", "internal/statestore", "internal/run", "internal/logx"}},
		{"internal/eventcluster", []string{"internal/eventlog", "internal/nodes", "internal/run", "internal/logx"}},
		{"http/internal/metrics", []string{"room"}},
		{"http/internal/webhook", []string{"internal/addressrule", "http/internal/metrics", "internal/notification", "internal/eventlog", "internal/nodes", "room", "internal/run", "internal/logx"}},
		{"http/internal/sockets", []string{"internal/budget", "internal/rawio", "internal/unexported", "internal/agentwire", "internal/devmode", "http/internal/...", "http/token", "internal/notification", "proto", "room", "internal/run", "internal/logx", "internal/admit"}},
		{"http/internal/livekit/egress", []string{
			"http/internal/livekit/...", "internal/addressrule", "internal/component", "internal/component/meetingfile", "internal/component/rtmp", "internal/eventlog",
			"internal/livekit/...", "internal/nodes", "internal/roomtype", "internal/sharedrecord", "room",
		}},
		{"http/internal/livekit/ingress", []string{
			"http/internal/livekit/...", "internal/component", "internal/eventlog", "internal/livekit/...", "internal/nodes", "internal/participant", "internal/run", "internal/sharedrecord", "room",
		}},
		{"http/internal/livekit/...", []string{"internal/budget", "internal/grant", "internal/roomtype", "internal/nodes", "internal/eventlog", "internal/roomattr", "http/internal/...", "http/token", "internal/livekit/...", "room", "internal/admit", "internal/run", "internal/logx"}},
		{"http/...", []string{"internal/budget", "internal/telephony", "internal/component", "internal/grant", "internal/roomerr", "internal/devmode", "internal/operations", "http/...", "room", "proto/...", "internal/eventcluster", "internal/nodes", "internal/notification", "internal/archive", "internal/hostrec", "internal/callreport", "internal/history", "internal/jsonvalue", "internal/overview", "internal/run", "internal/logx", "internal/admit", "internal/whipframe"}},
		{"proto/...", nil},
		{"internal/actor", []string{"internal/run"}},
		{"internal/actor/...", nil}, // build tools of the façade
		{"internal/run", nil},
		{"internal/machine", []string{"internal/run"}},
		{"internal/logx/logtest", nil}, // for tests
		{"internal/rawio", nil},
		{"internal/hugepage", nil},
		{"internal/envfile", nil},
		{"internal/logqueue", []string{"internal/run"}},
		{"internal/overview", nil},
		{"internal/roomerr", nil},
		{"internal/grant", []string{"sfu/signal"}},
		{"internal/admit", []string{"internal/grant", "internal/roomerr"}},
		{"internal/roomattr", []string{"sfu/signal"}},
		{"internal/roomrecord", []string{"internal/grant", "internal/roomtype", "internal/roomattr", "internal/admit", "internal/jsonvalue"}},
		{"internal/roomstore", []string{"internal/roomrecord", "internal/roomtype", "internal/statestore", "internal/jsonvalue"}},
		{"internal/roomtype", []string{"internal/grant", "sfu", "sfu/signal", "internal/admit", "internal/alwaysheard", "internal/component", "internal/component/agent", "internal/jsonvalue", "internal/roomattr", "internal/statestore", "internal/roomerr"}},
		{"internal/statestore", []string{"internal/diskspace", "internal/run"}},
		{"internal/diskspace", []string{"internal/machine"}},
		{"internal/archive", nil},
		{"internal/hostrec", []string{"room", "proto", "internal/archive", "internal/eventcluster"}},
		{"internal/diskcopy", []string{"internal/archive", "internal/component/...", "internal/nodes", "internal/overview", "internal/run"}},
		{"internal/callreport", []string{"room", "internal/nodes", "internal/run", "internal/statestore"}},
		{"internal/mediaclient", []string{"sfu/rtp", "proto", "internal/run"}},
		{"internal/loadtest", []string{"internal/mediaclient", "internal/run", "internal/rawio", "sfu/feedback"}},
		{"internal/history", nil},
		{"internal/jsonvalue", nil},
		{"internal/logx", []string{"internal/logqueue"}},
		{"internal/testkit/race", nil},
		{"internal/testkit/seed", nil},
		{"internal/testkit/wait", nil}, // the tests of every package import it
		{"internal/testkit/...", []string{"..."}},
		{"test/...", []string{"..."}},
		{"examples/...", []string{"beam", "node/...", "epmd"}},
		{"release", nil}, // a module of its own
		{"deploy", nil},  // likewise
	}
}

// mediaImports are the packages below the packet path. None of them knows a room or a signaling protocol.
func mediaImports() []string {
	return []string{
		"sfu/bwe", "sfu/codec", "sfu/feedback", "sfu/jsep", "sfu/rtp", "sfu/srtp", "sfu/tally", "sfu/transport", "sfu/turn", "sfu/vad",
		"sfu/internal/allocator", "sfu/internal/arrivals", "sfu/internal/pacer", "sfu/internal/prefetch", "sfu/internal/red", "sfu/internal/svc", "sfu/internal/trunk", "sfu/internal/voice", "internal/run",
	}
}

// dialectImports are what every dialect may use. No dialect imports another.
func dialectImports() []string {
	return []string{"sfu/internal/dialect", "sfu/internal/connection", "sfu/internal/subscription", "sfu/internal/forward", "sfu/transport"}
}

// foreign says which of our packages may import modules that must stay in
// their place.
func foreign() []rule {
	return []rule{
		{"ergo.services/ergo", []string{"internal/actor/..."}},
		{"go.etcd.io/bbolt", []string{"internal/statestore", "test/bench"}},
		{"github.com/pires/go-proxyproto", []string{"internal/listener"}},
		{"github.com/urfave", []string{"internal/cli"}},
		{"go.uber.org/zap", []string{"internal/logx"}},
		{"github.com/gin-gonic/gin", []string{"http", "test/bench/emptygin"}},
		{"github.com/bluenviron/gortsplib", []string{"internal/component/...", "internal/testkit/...", "test/..."}},
		{"github.com/bluenviron/gortmplib", []string{"internal/component/rtmp", "internal/component/rtmpin"}},
		{"github.com/bluenviron/mediacommon", []string{"internal/component/..."}},
		{"github.com/thesyncim/gopus", []string{"sfu/internal/voice", "internal/component/sound", "internal/component/file"}},
		{"github.com/at-wat/ebml-go", []string{"internal/component/file", "internal/component/mediafile"}},
		{"github.com/caddyserver/certmagic", []string{"internal/domain"}},
		{"github.com/mholt/acmez", []string{"internal/domain"}},
		{"github.com/letsencrypt/pebble", []string{"internal/testkit/..."}},
		{"github.com/golang-jwt/jwt", []string{"http/token", "http/internal/livekit/auth"}},
		{"github.com/emiago/sipgo", []string{"internal/component/sip"}},
		{"github.com/minio/minio-go", []string{"internal/component/store"}},
		{"github.com/tphakala/go-aac", []string{"internal/component/sound"}},
		{"github.com/pion", []string{"sfu/...", "internal/component/...", "internal/logx", "internal/mediaclient", "internal/loadtest", "internal/testkit/...", "test/..."}},
		{"github.com/miekg/dns", []string{"cluster/internal/discovery", "internal/testkit/...", "test/..."}},
	}
}

// matches reports whether folder is that of the pattern.
func matches(pattern, folder string) bool {
	if base, ok := strings.CutSuffix(pattern, "..."); ok {
		base = strings.TrimSuffix(base, "/")
		return base == "" || folder == base || strings.HasPrefix(folder, base+"/")
	}
	return folder == pattern
}

func anyMatches(patterns []string, folder string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, folder) })
}

// file is one parsed Go file.
type file struct {
	path      string // slash-separated, from the root
	folder    string
	test      bool
	generated bool
	syntax    *ast.File
}

// TestArchitecture parses all Go files once and applies every rule to them.
func TestArchitecture(t *testing.T) {
	set, files := sources(t)
	for _, check := range []struct {
		name string
		run  func(t *testing.T, set *token.FileSet, files []file)
	}{
		{"imports follow the table", checkImports},
		{"every package has a doc comment", checkPackageDocs},
		{"no bare go statement", checkNoBareGo},
		{"no bare AfterFunc", checkNoBareAfterFunc},
		{"Erlang terms end where they should", checkTerms},
		{"Elixir's names stay in one place", checkElixirNames},
		{"exported names are documented", checkExportedDocs},
		{"docs cite code that is there", checkCodeInDocs},
	} {
		t.Run(check.name, func(t *testing.T) { check.run(t, set, files) })
	}
}

// sources parses all Go files of the repository.
func sources(t *testing.T) (*token.FileSet, []file) {
	t.Helper()
	set := token.NewFileSet()
	var files []file
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if skipped(d.Name()) && name != "." {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		syntax, err := parser.ParseFile(set, name, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		slash := filepath.ToSlash(name)
		files = append(files, file{
			path: slash, folder: path.Dir(slash), test: strings.HasSuffix(slash, "_test.go"),
			generated: ast.IsGenerated(syntax), syntax: syntax,
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 {
		t.Fatal("no Go files found")
	}
	return set, files
}

// skipped folders hold no packages of ours.
func skipped(name string) bool {
	switch name {
	case "testdata", "vendor", "node_modules", "build", "bin":
		return true
	}
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

func imports(f file) []string {
	var list []string
	for _, spec := range f.syntax.Imports {
		if text, err := strconv.Unquote(spec.Path.Value); err == nil {
			list = append(list, text)
		}
	}
	return list
}

// checkImports applies the tables.
func checkImports(t *testing.T, _ *token.FileSet, files []file) {
	for _, f := range files {
		if f.folder == "." {
			continue // this test
		}
		at := slices.IndexFunc(rules(), func(r rule) bool { return matches(r.folder, f.folder) })
		if at < 0 {
			t.Errorf("%s: folder %s has no rule; add one to arch_test.go and docs/develop/architecture.md", f.path, f.folder)
			continue
		}
		if f.test {
			continue // tests may import what they need
		}
		for _, imported := range imports(f) {
			checkOwn(t, f, rules()[at], imported)
			checkForeign(t, f, imported)
		}
	}
}

// checkOwn applies the table to an import of one of our packages.
func checkOwn(t *testing.T, f file, r rule, imported string) {
	t.Helper()
	folder, ours := strings.CutPrefix(imported, module+"/")
	if !ours {
		return
	}
	// The interface of the machine goes with package run: both stand for the operating system.
	if !anyMatches(r.may, folder) && (folder != "internal/machine" || !anyMatches(r.may, "internal/run")) {
		t.Errorf("%s imports %s; %s may import of ours: %s", f.path, folder, f.folder, orNothing(r.may))
	}
	forTests := anyMatches([]string{"internal/testkit/..."}, folder)
	if forTests && !anyMatches([]string{"cmd/...", "examples/...", "node/internal/lab", "internal/testkit/...", "test/..."}, f.folder) {
		t.Errorf("%s imports %s, which is for tests, cmd and examples", f.path, folder)
	}
	if matches("cmd/...", folder) {
		t.Errorf("%s imports %s; nobody imports cmd", f.path, folder)
	}
}

func checkForeign(t *testing.T, f file, imported string) {
	t.Helper()
	for _, r := range foreign() {
		if (imported == r.folder || strings.HasPrefix(imported, r.folder+"/")) && !anyMatches(r.may, f.folder) {
			t.Errorf("%s imports %s; only %s may", f.path, imported, orNothing(r.may))
		}
	}
}

func orNothing(patterns []string) string {
	if len(patterns) == 0 {
		return "nothing"
	}
	return strings.Join(patterns, ", ")
}

// checkPackageDocs: a reader of go doc learns what a package is for.
func checkPackageDocs(t *testing.T, _ *token.FileSet, files []file) {
	documented := map[string]bool{}
	for _, f := range files {
		if !f.test || f.folder == "." {
			documented[f.folder] = documented[f.folder] || f.syntax.Doc != nil
		}
	}
	for folder, ok := range documented {
		if !ok {
			t.Errorf("package %s has no doc comment (// Package … above a package clause)", folder)
		}
	}
}

// checkNoBareGo: goroutines have an owner and a name.
func checkNoBareGo(t *testing.T, set *token.FileSet, files []file) {
	for _, f := range files {
		if f.test || f.folder == "internal/run" || matches("examples/...", f.folder) {
			continue // examples show what any program can do
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if stmt, ok := n.(*ast.GoStmt); ok {
				t.Errorf("%s: bare go statement; start goroutines with run.Group", set.Position(stmt.Pos()))
			}
			return true
		})
	}
}

// checkNoBareAfterFunc: these callbacks run on goroutines of their own, where a panic ends the process.
func checkNoBareAfterFunc(t *testing.T, set *token.FileSet, files []file) {
	instead := map[string]string{"time": "run.Timer", "context": "run.OnDone"}
	for _, f := range files {
		if f.test || anyMatches([]string{"internal/run", "examples/...", "internal/testkit/...", "test/..."}, f.folder) {
			continue
		}
		for n := range ast.Preorder(f.syntax) {
			selector, ok := n.(*ast.SelectorExpr)
			if !ok || selector.Sel.Name != "AfterFunc" {
				continue
			}
			if pkg, ok := selector.X.(*ast.Ident); ok && instead[pkg.Name] != "" {
				t.Errorf("%s: %s.AfterFunc does not recover panics; use %s", set.Position(n.Pos()), pkg.Name, instead[pkg.Name])
			}
		}
	}
}

// termFiles are the only ones outside of node that know Erlang terms: folders, and files.
func termFiles() []string {
	return []string{
		"node/...", "beam",
		"cluster/internal/fishjam",             // calls between media servers
		"cluster/internal/erlangapi",           // calls of applications
		"cluster/gateway.go",                   // actors behind registered names
		"cluster/internal/discovery/heartbeat", // packets of libcluster's gossip
		"http/token",                           // the payload of Phoenix.Token
		"internal/component/recording/raw.go",  // reports of raw recordings
		"internal/cli",                         // fjord rpc
		"examples/...", "internal/testkit/...", "test/...",
	}
}

func checkTerms(t *testing.T, _ *token.FileSet, files []file) {
	for _, f := range files {
		if !f.test && slices.Contains(imports(f), module+"/node/etf") && !anyMatches(termFiles(), f.folder) && !anyMatches(termFiles(), f.path) {
			t.Errorf("%s imports node/etf; only %s may", f.path, orNothing(termFiles()))
		}
	}
}

// checkElixirNames: only cluster/internal/fishjam/dialect.go knows Elixir modules, but for
// those of Phoenix.PubSub and of Membrane.
func checkElixirNames(t *testing.T, set *token.FileSet, files []file) {
	names := regexp.MustCompile(`Elixir\.[A-Z]`)
	for _, f := range files {
		if f.test || anyMatches([]string{"internal/testkit/...", "test/..."}, f.folder) || f.path == "cluster/internal/fishjam/dialect.go" ||
			f.path == "node/pubsub/names.go" || f.path == "node/etf/times.go" || f.path == "internal/component/recording/raw.go" || f.path == "examples/chat/broadcast.go" {
			continue // tests play the other side
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING && names.MatchString(lit.Value) {
				t.Errorf("%s: %s names an Elixir module; only cluster/internal/fishjam/dialect.go and node/pubsub/names.go may", set.Position(lit.Pos()), lit.Value)
			}
			return true
		})
	}
}

// checkCodeInDocs: what docs/develop/architecture.md cites as `file.go` or `file.go:Name`, with
// Type.Method for methods, is there.
func checkCodeInDocs(t *testing.T, _ *token.FileSet, files []file) {
	const page = "docs/develop/architecture.md"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	declared := map[string]map[string]bool{} // by file
	for _, f := range files {
		declared[f.path] = declarations(f.syntax)
	}
	cited := regexp.MustCompile("`([a-z][\\w/]*\\.go)(?::([\\w.]+))?`").FindAllStringSubmatch(string(text), -1)
	if len(cited) < 30 {
		t.Errorf("%s cites %d places only: is this test still right?", page, len(cited))
	}
	for _, c := range cited {
		if names, ok := declared[c[1]]; !ok || c[2] != "" && !names[c[2]] {
			t.Errorf("%s cites %s, which is not there", page, c[0])
		}
	}
}

// declarations are the types, functions and methods of a file.
func declarations(f *ast.File) map[string]bool {
	names := map[string]bool{}
	for _, decl := range f.Decls {
		switch d := decl.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				typ := d.Recv.List[0].Type
				if star, ok := typ.(*ast.StarExpr); ok {
					typ = star.X
				}
				if id, ok := typ.(*ast.Ident); ok {
					name = id.Name + "." + name
				}
			}
			names[name] = true
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if s, ok := spec.(*ast.TypeSpec); ok {
					names[s.Name.Name] = true
				}
			}
		}
	}
	return names
}

// checkExportedDocs: types, functions, methods, constants and variables.
func checkExportedDocs(t *testing.T, set *token.FileSet, files []file) {
	for _, f := range files {
		if f.test || f.generated || f.syntax.Name.Name == "main" {
			continue
		}
		for _, decl := range f.syntax.Decls {
			for _, name := range undocumented(decl) {
				t.Errorf("%s: exported %s has no doc comment", set.Position(name.Pos()), name.Name)
			}
		}
	}
}

// undocumented lists the exported names of a declaration that lack a comment.
func undocumented(decl ast.Decl) []*ast.Ident {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		if d.Doc == nil && d.Name.IsExported() && exportedReceiver(d) && !selfEvident(d) {
			return []*ast.Ident{d.Name}
		}
	case *ast.GenDecl:
		return undocumentedSpecs(d)
	}
	return nil
}

func undocumentedSpecs(d *ast.GenDecl) []*ast.Ident {
	var list []*ast.Ident
	for _, spec := range d.Specs {
		switch s := spec.(type) {
		case *ast.TypeSpec:
			if s.Name.IsExported() && s.Doc == nil && (d.Doc == nil || d.Lparen.IsValid()) && s.Comment == nil {
				list = append(list, s.Name)
			}
		case *ast.ValueSpec: // a comment on the group is enough
			for _, name := range s.Names {
				if name.IsExported() && s.Doc == nil && s.Comment == nil && d.Doc == nil {
					list = append(list, name)
				}
			}
		}
	}
	return list
}

// exportedReceiver is false for methods of unexported types.
func exportedReceiver(d *ast.FuncDecl) bool {
	if d.Recv == nil || len(d.Recv.List) == 0 {
		return true
	}
	typ := d.Recv.List[0].Type
	for {
		switch x := typ.(type) {
		case *ast.StarExpr:
			typ = x.X
		case *ast.IndexExpr:
			typ = x.X
		case *ast.IndexListExpr:
			typ = x.X
		case *ast.Ident:
			return x.IsExported()
		default:
			return true
		}
	}
}

// selfEvident methods mean the same in every type.
func selfEvident(d *ast.FuncDecl) bool {
	if d.Recv == nil {
		return false
	}
	switch d.Name.Name {
	case "Error", "Unwrap", "String":
		return true
	}
	return false
}
