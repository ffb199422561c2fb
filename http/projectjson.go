package httpapi

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

const (
	maxKeyLabel     = 100 // characters
	maxProjectLimit = 1_000_000
)

type (
	projectJSON struct {
		ID                project.ID   `json:"id"`
		Name              string       `json:"name"`
		CreatedAt         time.Time    `json:"createdAt"`
		WebhookURL        *string      `json:"webhookUrl"`
		LiveKitWebhookURL *string      `json:"livekitWebhookUrl"`
		LiveKitWebhookKey *string      `json:"livekitWebhookKey"`
		MaxRooms          *int         `json:"maxRooms"`
		MaxPeers          *int         `json:"maxPeers"`
		RequestRate       int          `json:"maxRequestsPerSecond"`
		CallTitle         *string      `json:"callTitle"`
		CallAccent        *brand.Color `json:"callAccentColor"`
		CallLogoPath      *string      `json:"callLogoPath"`
		Keys              []keyJSON    `json:"keys"`
		// Only the response that makes a secret has it.
		Key           *keyJSON `json:"key,omitzero"`
		WebhookSecret string   `json:"webhookSecret,omitzero"`
	}
	keyJSON struct {
		ID        string    `json:"id"`
		Label     string    `json:"label"`
		ReadOnly  bool      `json:"readOnly"`
		CreatedAt time.Time `json:"createdAt"`
		Secret    string    `json:"secret,omitzero"`
	}
)

func describeKey(k project.Key) keyJSON {
	return keyJSON{ID: k.ID, Label: k.Label, ReadOnly: k.ReadOnly, CreatedAt: k.Created}
}

func (a *projectAPI) describe(c *gin.Context, p projects.Project) projectJSON {
	signer, _ := a.registry.WebhookKey(p.ID)
	j := projectJSON{
		ID: p.ID, Name: p.ID.Name(), CreatedAt: p.Created, LiveKitWebhookKey: nullIfZero(signer.ID),
		MaxRooms: nullIfZero(p.MaxRooms), MaxPeers: nullIfZero(p.MaxPeers), RequestRate: p.Rate(), Keys: showAll(a.registry.KeysOf(p.ID), describeKey),
		CallTitle: nullIfZero(p.CallTitle), CallAccent: nullIfZero(p.CallAccent), CallLogoPath: nullIfZero(logoPath(p.ID, a.registry.Brand(p.ID).Logo)),
	}
	if caller, _ := callerOf(c.Request); !caller.ReadOnly { // a URL may have a secret
		j.WebhookURL, j.LiveKitWebhookURL = nullIfZero(p.WebhookURL), nullIfZero(p.LiveKitWebhookURL)
	}
	return j
}

func nullIfZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

// readProjectSettings changes those that a request has, of which null resets one. *room.InputError, errUnusable.
func readProjectSettings(given params, s *projects.Settings) error {
	for name, field := range map[string]*string{"webhookUrl": &s.WebhookURL, "livekitWebhookUrl": &s.LiveKitWebhookURL} {
		if v, has := given.get(name); has {
			text, _ := v.(string)
			if *field = strings.TrimSpace(text); v != nil && v != "" && !isWebhookURL(*field) {
				return room.Invalid(name, "an http:// or https:// URL, or null", "another value") // it may have a secret
			}
		}
	}

	for name, field := range map[string]*int{"maxRooms": &s.MaxRooms, "maxPeers": &s.MaxPeers, "maxRequestsPerSecond": &s.RequestRate} {
		if v, has := given.get(name); has {
			*field, _ = jsonvalue.Integer(v)
			if v != nil && (*field < 1 || *field > maxProjectLimit) {
				return room.Invalid(name, fmt.Sprintf("a whole number from 1 to %d, or null", maxProjectLimit), v)
			}
		}
	}

	if v, has := given.get("livekitWebhookKey"); has {
		s.LiveKitWebhookKey, _ = v.(string)
		if v != nil && !project.IsKeyID(s.LiveKitWebhookKey) {
			return projects.ErrWebhookKey
		}
	}

	return cmp.Or(
		readBrandField(given, "callTitle", "a title", brand.ReadTitle, &s.CallTitle),
		readBrandField(given, "callAccentColor", "a color", brand.ReadColor, &s.CallAccent),
	)
}

// errUnusable is in the refusal of a title, a color or a logo, which names the cause.
var errUnusable = errors.New("cannot be used")

// readBrandField sets a field if the request has it. Null and an empty text reset it. *room.InputError, errUnusable.
func readBrandField[T any](given params, name, what string, parse func(string) (T, error), field *T) (err error) {
	v, has := given.get(name)
	switch text, isText := v.(string); {
	case !has:
	case v == nil || v == "":
		*field = *new(T)
	case !isText:
		return room.Invalid(name, what+" as a text, or null", v)
	default:
		*field, err = parse(text)
	}

	if err != nil {
		return fmt.Errorf("%s %w as %s: %w", name, errUnusable, what, err)
	}
	return nil
}

// readLogo reads the field callLogo. *room.InputError, errUnusable.
func readLogo(given params) (logo brand.Logo, has bool, err error) {
	_, has = given.get("callLogo")
	err = readBrandField(given, "callLogo", "a logo", decodeLogo, &logo)
	return logo, has, err
}

// decodeLogo takes Base64 in lines, without padding, or as a data URL.
func decodeLogo(text string) (brand.Logo, error) {
	if _, encoded, isDataURL := strings.Cut(text, ";base64,"); isDataURL {
		text = encoded
	}

	text = strings.NewReplacer("-", "+", "_", "/", "=", "").Replace(strings.Join(strings.Fields(text), ""))
	data, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil {
		return brand.Logo{}, errors.New("it is not Base64; send the content of the file, not its path or URL")
	}
	return brand.ReadLogo(data)
}

func isWebhookURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && len(text) <= room.MaxWebhookURL
}

// readKey reads the fields of a new key. Its error is a *room.InputError.
func readKey(given params, of project.ID) (readOnly bool, label string, err error) {
	if readOnly, err = optionalFlag(given, "readOnly"); err != nil {
		return false, "", err
	}
	if v, _ := given.get("readOnly"); of == "" && v != nil && !readOnly {
		return false, "", room.Invalid("readOnly", "true for a key of the whole server", v)
	}

	v, _ := given.get("label")
	label, isText := v.(string)
	if (v != nil && !isText) || utf8.RuneCountInString(label) > maxKeyLabel {
		return false, "", room.Invalid("label", fmt.Sprintf("a text of at most %d characters", maxKeyLabel), v)
	}
	return readOnly, label, nil
}

func optionalFlag(given params, name string) (bool, error) {
	v, _ := given.get(name)
	set, isFlag := room.ReadBoolean(v)
	if v != nil && !isFlag {
		return false, room.Invalid(name, "true or false", v)
	}
	return set, nil
}
