package project

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"
)

const clinic = "clinic-a_pk3j7d2m5xq"

func TestOwnerOfARoom(t *testing.T) {
	for room, want := range map[string]ID{
		clinic + "--talk": clinic, clinic + "--b_paaaaaaaaaa--talk": clinic, clinic + "---": clinic,
		"talk": "", clinic: "", "clinic-a--talk": "", "x--" + clinic + "--talk": "", "_pk3j7d2m5xq--talk": "", "Clinic_pk3j7d2m5xq--talk": "",
		"clinic_pk3j7d2m5x--talk": "", "clinic_pk3j7d2m5x1--talk": "", "clinic_pK3J7D2M5XQ--talk": "", strings.Repeat("a", 41) + "_pk3j7d2m5xq--talk": "",
	} {
		if got := Of(room); got != want || want.Prefix()+Local(room) != room {
			t.Errorf("%s belongs to %q as %s, want %q", room, got, Local(room), want)
		}
	}
}

func TestNames(t *testing.T) {
	for name, isValid := range map[string]bool{
		"a": true, "clinic-a": true, "7": true, strings.Repeat("a", 40): true,
		"": false, "a--b": false, "a-": false, "-a": false, "a_b": false, "A": false, "ä": false, "a\n": false, strings.Repeat("a", 41): false,
	} {
		id, err := NewID(name)
		if (err == nil) != isValid || (isValid && (id.Name() != name || Of(id.Room("talk")) != id)) {
			t.Errorf("%q gives %q, %v", name, id, err)
		}
	}
}

// Whatever a project writes, it names one of its own rooms.
func FuzzRoom(f *testing.F) {
	f.Add("talk")
	f.Add("other_paaaaaaaaaa--talk")
	f.Add(clinic + "-x--talk")
	f.Fuzz(func(t *testing.T, text string) {
		if room := ID(clinic).Room(text); Of(room) != clinic || ID(clinic).Room(room) != room {
			t.Errorf("%q names %q", text, room)
		}
	})
}

func FuzzKeyOfToken(f *testing.F) {
	key := NewKey(clinic, false, "")
	for _, claims := range []string{`{"iss":"` + key.ID + `"}`, `{"sub":"a", "iss" : "` + key.ID + `"} `} {
		token := "e30." + base64.URLEncoding.EncodeToString([]byte(claims)) + ".x"
		f.Add(token)
		if KeyOfToken(token) != key.ID || KeyOfSecret(key.Secret) != key.ID {
			f.Errorf("%s names %q", claims, KeyOfToken(token))
		}
	}

	f.Fuzz(func(t *testing.T, text string) {
		for _, id := range []string{KeyOfToken(text), KeyOfSecret(text)} {
			if id != "" && !IsKeyID(id) {
				t.Errorf("%q names %q", text, id)
			}
		}
	})
}

func TestKeyIsReadOnlyOnRequestOrWithoutAProject(t *testing.T) {
	for _, c := range []struct {
		of          ID
		asked, want bool
	}{{"clinic_paaaaaaaaaa", false, false}, {"clinic_paaaaaaaaaa", true, true}, {"", false, true}} {
		caller := NewKey(c.of, c.asked, "").Caller()
		if caller.ReadOnly != c.want || caller.SeesAll != (c.of == "") {
			t.Errorf("%+v: %+v", c, caller)
		}
	}
}

func TestFilterHidesOtherProjectsAndKnowsShortNames(t *testing.T) {
	const clinic = ID("clinic_paaaaaaaaaa")
	own, all, talk := FilterIn(Only(t.Context(), clinic)), FilterIn(t.Context()), clinic.Room("talk")
	got := []bool{
		own.Hides("talk"), own.Names("Talk", talk), all.Names(strings.ToUpper(talk), talk),
		!own.Hides(talk), !all.Hides(talk), !own.Names("tal", talk), !all.Names("talk", talk),
	}
	if slices.Contains(got, false) {
		t.Error(got)
	}
}

func TestKeyIDHasOnlyBase32Letters(t *testing.T) {
	for _, c := range "az27`{18A" {
		if id := "fjk_aaaaaaaaaaa" + string(c); IsKeyID(id) != strings.ContainsRune("az27", c) {
			t.Errorf("%s: %t", id, IsKeyID(id))
		}
	}
}
