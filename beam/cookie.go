package beam

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/textfile"
)

const cookieFile = ".erlang.cookie"

// chooseCookie is the given cookie, or else the user's. Package node takes a line break, because a
// server's stored keys can depend on a cookie that has one.
func chooseCookie(given string) (string, error) {
	if given == "" {
		return userCookie()
	}
	if strings.ContainsAny(given, "\r\n") {
		return "", errors.New("the Cookie has a line break: remove it, as erl does when it reads a cookie's file")
	}
	return given, nil
}

// userCookie is the cookie that erl uses for this user. As erl does, it makes one when there
// is none yet.
func userCookie() (string, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("no Cookie is given, and there is no home folder to look for one: %w", err)
	}
	places := []string{filepath.Join(home, cookieFile)}
	if config, err := os.UserConfigDir(); err == nil {
		places = append(places, filepath.Join(config, "erlang", cookieFile)) // since OTP 25
	}
	for _, path := range places {
		text, err := textfile.Read(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return "", fmt.Errorf("no Cookie is given, and the user's cannot be read: %w", err)
		}

		line, _, _ := strings.Cut(string(textfile.Decode(text)), "\n")
		cookie, _, _ := strings.Cut(line, "\r") // erl keeps the spaces before a line break
		if cookie == "" {
			return "", fmt.Errorf("no Cookie is given, and %s is empty", path)
		}
		return cookie, nil
	}
	return newCookie(places[0])
}

// newCookie makes a file with a random cookie: 20 capital letters.
func newCookie(path string) (string, error) {
	letters := make([]byte, 20)
	_, _ = rand.Read(letters) // never fails
	for i, b := range letters {
		letters[i] = 'A' + b%26
	}
	err := durable.Create(path, letters, 0o400) // an empty file would stop every later start
	if err != nil {
		return "", fmt.Errorf("no Cookie is given, and none can be made: %w", err)
	}
	return string(letters), nil
}
