package fields

import (
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// requests has the messages of the server API's requests and of a token, with all that they contain.
func requests() map[protoreflect.MessageDescriptor]bool {
	all := map[protoreflect.MessageDescriptor]bool{}
	var add func(protoreflect.MessageDescriptor)
	add = func(m protoreflect.MessageDescriptor) {
		if m == nil || m.IsMapEntry() || m.ParentFile().Package() != lkpb.File_lkmodels_proto.Package() || all[m] {
			return
		}

		all[m] = true
		for i := range m.Fields().Len() {
			add(m.Fields().Get(i).Message())
		}
	}

	isRequest := regexp.MustCompile(`^lk(service|egress|ingress|sip).proto .*Request$|DispatchRequest$| RoomParticipantIdentity$| RoomConfiguration$`)
	protoregistry.GlobalTypes.RangeMessages(func(m protoreflect.MessageType) bool {
		d := m.Descriptor()
		if isRequest.MatchString(d.ParentFile().Path() + " " + string(d.Name())) {
			add(d)
		}
		return true
	})
	return all
}

func entryOf(t *testing.T, parent protoreflect.Descriptor, name protoreflect.Name) entry {
	t.Helper()
	found := slices.DeleteFunc(slices.Clone(entriesOf(parent)), func(e entry) bool { return e.name != string(name) })
	if len(found) != 1 || found[0].number != 0 {
		t.Errorf("table.txt must have %s.%s once, without a number: %v", parent.Name(), name, found)
		return entry{}
	}
	return found[0]
}

func TestEveryFieldAndValueIsClassified(t *testing.T) {
	for m := range requests() {
		for i := range m.Fields().Len() {
			field := m.Fields().Get(i)
			e := entryOf(t, m, field.Name())

			// Nothing examines the content of a message without fields, so that must not count.
			isOpaque := field.Message() != nil && field.Message().Fields().Len() == 0
			if isOpaque && e.treatment == "reads" {
				t.Errorf("%s has no fields to read", field.FullName())
			}

			for j := 0; field.Enum() != nil && j < field.Enum().Values().Len(); j++ {
				entryOf(t, field.Enum(), field.Enum().Values().Get(j).Name())
			}
		}
	}
}

func TestEveryOmissionHasItsReason(t *testing.T) {
	for parent, entries := range table() {
		for _, e := range entries {
			switch e.treatment {
			case "reads", "declines":
				if e.number != 0 {
					t.Errorf("no method sees %s.%s, because lkpb lacks it", parent, e.name)
				}
			case refuses, approximates, "ignores":
				if e.note == "" {
					t.Errorf("%s.%s needs a note", parent, e.name)
				}
			default:
				t.Errorf("%s.%s has the treatment %q", parent, e.name, e.treatment)
			}
		}
	}
}

// methodsSource is the code that serves the requests.
func methodsSource(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	for _, root := range []string{"..", "../../../../internal/wire/livekit"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			isWritten := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") && !strings.HasSuffix(path, ".pb.go")
			if err != nil || !isWritten {
				return err
			}

			text, err := os.ReadFile(path)
			all.Write(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all.String()
}

// That a field is declared does not make a method read it.
func TestMethodsMentionWhatTheyRead(t *testing.T) {
	mentioned := map[string]bool{}
	for _, match := range regexp.MustCompile(`[._](?:Get)?([A-Z][A-Za-z0-9]*)`).FindAllStringSubmatch(methodsSource(t), -1) {
		mentioned[strings.ToLower(match[1])] = true
	}

	for m := range requests() {
		for _, e := range entriesOf(m) {
			needsCode := e.treatment == "reads" || e.treatment == "declines"
			if needsCode && !mentioned[strings.ToLower(strings.ReplaceAll(e.name, "_", ""))] {
				t.Errorf("no method uses %s.%s", m.Name(), e.name)
			}
		}
	}
}

// ExpectClaims compares the claims that a type reads with those of the table.
func ExpectClaims(t *testing.T, name string, claims reflect.Type) {
	t.Helper()
	var read []string
	for field := range claims.Fields() {
		tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		read = append(read, tag)
	}

	for _, e := range table()[name] {
		if slices.Contains(read, e.name) == (e.treatment == "ignores") {
			t.Errorf("%s %s %s, but %s has %v", name, e.treatment, e.name, claims, read)
		}
	}
}
