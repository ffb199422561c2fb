package component

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/secretbox"
)

// SecretOptions names the options, and the fields of options, that the state file has only in sealed form.
// The URLs of cameras and streams contain passwords and stream keys.
func SecretOptions() []string {
	return []string{GoogleAccountField, "secretAccessKey", "sessionToken", "password", "sourceUri", "urls"}
}

// isSecretOption ignores the case, as Decode and the state file do.
func isSecretOption(name string) bool {
	return slices.ContainsFunc(SecretOptions(), func(secret string) bool { return strings.EqualFold(secret, name) })
}

// SealedPrefix begins a secret option in the state file, and one that no key of the node has opened. Base64 follows.
const SealedPrefix = "sealed:"

// The faults of a secret that is still sealed. They follow the option's name.
var (
	ErrSealed = errors.New("cannot be decrypted: set the former FJ_SECRET_KEY_BASE or FJ_CLUSTER_SECRET in its _OLD variable")
	errErased = errors.New("was erased from the state file by Fjord 0.10.0: delete the component, and add it again")
)

// Ciphertext returns that of an option in the sealed form. It is the sealed text of a JSON string without its quotes,
// and empty for an erased secret.
func Ciphertext(text string) (sealed []byte, isSealed bool) {
	encoded, hasPrefix := strings.CutPrefix(text, SealedPrefix)
	if !hasPrefix {
		return nil, false
	}

	sealed, err := base64.StdEncoding.DecodeString(encoded)
	return sealed, err == nil && (len(sealed) == 0 || len(sealed) > secretbox.Overhead)
}

// IsSealed reports whether an option has a Ciphertext.
func IsSealed(text string) bool {
	_, isSealed := Ciphertext(text)
	return isSealed
}

// SealedOption returns the name and the fault of a secret that is still sealed, if there is one. Such a component stays
// in its room, so that a restart with the right key repairs it, and does what it can do without the secret.
func (o Options) SealedOption() (name string, fault error) {
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if fields, isObject := o[name].(map[string]any); isObject {
			if field, fault := Options(fields).SealedOption(); fault != nil {
				return name + "." + field, fault
			}
		} else if isSecretOption(name) {
			if fault := sealingFault(o[name]); fault != nil {
				return name, fault
			}
		}
	}
	return "", nil
}

// LacksSecret reports whether there is a SealedOption.
func (o Options) LacksSecret() bool {
	_, fault := o.SealedOption()
	return fault != nil
}

// SecretProblem is the problem of a component with a SealedOption, or nil.
func (o Options) SecretProblem() error {
	name, fault := o.SealedOption()
	if fault == nil {
		return nil
	}
	return fmt.Errorf("the option %s %w", name, fault)
}

// sealingFault takes a text or a list of texts.
func sealingFault(value any) error {
	values, isList := value.([]any)
	if !isList {
		values = []any{value}
	}

	for _, v := range values {
		switch text, _ := v.(string); {
		case text == SealedPrefix:
			return errErased
		case IsSealed(text):
			return ErrSealed
		}
	}
	return nil
}
