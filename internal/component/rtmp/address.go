package rtmp

import (
	"errors"
	"net/url"
	"regexp"
	"strings"
)

// hidden replaces a stream key wherever users or logs see its URL.
const hidden = "{key}"

// minSecret keeps a key such as "a" from changing the words of an error.
const minSecret = 4

// address is where a stream is published.
type address struct {
	url               *url.URL
	application, name string // of the commands connect and publish
	shown             string
	secrets           []string
}

// liveOption is the suffix that librtmp needs, and that URLs written for LiveKit therefore have.
var liveOption = regexp.MustCompile(`\s+live=\w+$`)

// parse splits the text of a URL as encoders do, without decoding it: the key is what follows the last
// slash of the path. If the path has one name, that slash may be in the query, as in YouTube's backup
// address. The errors do not quote the URL.
func parse(text string) (a address, err error) {
	text = liveOption.ReplaceAllString(strings.TrimSpace(text), "")
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "rtmp" && u.Scheme != "rtmps" || strings.Trim(u.Path, "/") == "" || u.Fragment != "" {
		return a, errors.New("it must have the form rtmp://HOST/APPLICATION/KEY, or begin with rtmps://")
	}
	if u.User != nil {
		return a, errors.New("a user and a password are not supported; most servers also take them in the query")
	}
	location, _, _ := strings.Cut(strings.TrimSuffix(text, "#"), "?")
	_, typed, _ := strings.Cut(location[len(u.Scheme+"://"):], "/")
	names := strings.FieldsFunc(typed, func(r rune) bool { return r == '/' })
	key := names[len(names)-1]
	a = address{url: u, application: strings.Join(names[:len(names)-1], "/"), name: strings.TrimSuffix(key+"?"+u.RawQuery, "?"), secrets: []string{u.RawQuery, key}}
	if a.shown = u.Scheme + "://" + u.Host + "/" + names[0] + "/" + hidden; len(names) == 1 { // the one name may be the secret
		a.application, a.name, a.shown = a.name, "", u.Scheme+"://"+u.Host+"/"+hidden
		if slash := strings.LastIndex(a.application, "/"); slash >= 0 && slash < len(a.application)-1 {
			a.application, a.name = a.application[:slash], a.application[slash+1:]
			a.secrets = append(a.secrets, a.name)
		}
	}
	for _, secret := range a.secrets { // a server may quote the decoded form
		decoded, _ := url.PathUnescape(secret) // describe ignores an empty one
		a.secrets = append(a.secrets, decoded)
	}
	return a, nil
}

func addresses(urls []string) (list []address, err error) {
	for _, text := range urls {
		a, err := parse(text)
		if err != nil {
			return nil, err
		}
		list = append(list, a)
	}
	return list, nil
}

// Shown is a URL without its stream key, or "" for an invalid one.
func Shown(text string) string {
	a, _ := parse(text)
	return a.shown
}

// describe names the destination of an error, and removes the secrets that a server may have quoted.
func (a address) describe(err error) error {
	text := err.Error()
	for _, secret := range a.secrets {
		if len(secret) >= minSecret {
			text = strings.ReplaceAll(text, secret, hidden)
		}
	}
	return errors.New(a.shown + ": " + text)
}
