//go:build e2e

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Every field and enum value of lkpb is as in @livekit/protocol. Fields may be left out, but enum
// values may not, because JSON has their names.
func TestLiveKitSchema(t *testing.T) {
	overlap(t, light)
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(testkit.Root(t), "test/browser/livekit/schema.mjs"))
	cmd.Dir = lkModules(t)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	ours, theirs := schema{}, schema{}
	protoregistry.GlobalFiles.RangeFilesByPackage(lkpb.File_lkmodels_proto.Package(), func(f protoreflect.FileDescriptor) bool {
		ours.add(f.Messages(), f.Enums())
		return true
	})
	for line := range strings.Lines(string(out)) {
		name, description, _ := strings.Cut(strings.TrimSpace(line), " = ")
		theirs[name] = description
		if _, err := protoregistry.GlobalTypes.FindEnumByName(protoreflect.FullName("fjord." + name).Parent()); err == nil && ours[name] == "" {
			t.Errorf("%s is missing", name)
		}
	}
	for name, description := range ours {
		if theirs[name] != description {
			t.Errorf("%s is %q, want %q", name, description, theirs[name])
		}
	}
	t.Logf("compared %d fields and enum values", len(ours))
	expectClassified(t, theirs)
}

// expectClassified compares the table that says what Fjord does with each field of a request.
func expectClassified(t *testing.T, theirs schema) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), "http/internal/livekit/fields/table.txt"))
	if err != nil {
		t.Fatal(err)
	}

	classified := map[protoreflect.FullName]bool{}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		for _, word := range words[min(2, len(words)):] {
			name, number, _ := strings.Cut(word, "=")
			full := protoreflect.FullName("livekit." + strings.Replace(words[0], "AudioRoute.Kind", "ParticipantInfo.Kind", 1) + "." + name)
			classified[full], classified[full.Parent()] = true, true
			if number != "" && !strings.HasPrefix(theirs[string(full)], number+" ") {
				t.Errorf("%s has the number %s, want %q", full, number, theirs[string(full)])
			}
		}
	}

	for name := range theirs {
		if full := protoreflect.FullName(name); classified[full.Parent()] && !classified[full] {
			t.Errorf("table.txt does not say what Fjord does with %s", name)
		}
	}
}

// schema describes fields and enum values, by their full names in LiveKit's package.
type schema map[string]string

func (s schema) add(messages protoreflect.MessageDescriptors, enums protoreflect.EnumDescriptors) {
	for i := range enums.Len() {
		e := enums.Get(i)
		for j := range e.Values().Len() {
			v := e.Values().Get(j)
			s[originalName(e)+"."+string(v.Name())] = fmt.Sprint(v.Number())
		}
	}
	for i := range messages.Len() {
		m := messages.Get(i)
		if m.IsMapEntry() {
			continue
		}
		s.add(m.Messages(), m.Enums())
		for j := range m.Fields().Len() {
			f, oneof := m.Fields().Get(j), ""
			if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
				oneof = string(o.Name())
			}
			s[originalName(f)] = fmt.Sprintf("%d type:%s json:%s repeated:%t optional:%t oneof:%s", f.Number(), fieldType(f), f.JSONName(), f.IsList(), f.HasOptionalKeyword(), oneof)
		}
	}
}

// originalName nests the messages that lkpb declares at the top level, which the wire does not show.
func originalName(d protoreflect.Descriptor) string {
	return strings.NewReplacer("fjord.", "", ".DataStream", ".DataStream.", ".AudioRoute.Kind", ".ParticipantInfo.Kind").Replace(string(d.FullName()))
}

func fieldType(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "map<" + fieldType(f.MapKey()) + "," + fieldType(f.MapValue()) + ">"
	case f.Message() != nil:
		return originalName(f.Message())
	case f.Enum() != nil:
		return originalName(f.Enum())
	}
	return strconv.Itoa(int(f.Kind()))
}
