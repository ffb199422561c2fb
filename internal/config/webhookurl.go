package config

import (
	"fmt"
	"log/slog"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// maxWebhookURL is room.MaxWebhookURL.
const maxWebhookURL = 8 << 10

// parseWebhookURL returns a URL in its normal form, or why it is invalid. The cause does not cite the
// URL, which may be secret.
func parseWebhookURL(text string) (normal Secret, cause string) {
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return "", "it is malformed"
	case u.Scheme != "http" && u.Scheme != "https":
		return "", "it does not begin with http:// or https://"
	case u.Hostname() == "":
		return "", "it has no host"
	case len(u.String()) > maxWebhookURL:
		return "", fmt.Sprintf("it is longer than %d bytes", maxWebhookURL)
	}
	return Secret(u.String()), ""
}

// secondURL matches a list. A query may contain URLs.
var secondURL = regexp.MustCompile(`^[^?#]+[,;|\s]["']?(?i:https?)://`)

func webhookURL(r *reader, v value) Secret {
	if v.text == "" {
		return ""
	}
	normal, cause := parseWebhookURL(v.text)
	if secondURL.MatchString(v.text) && v.variable == "FJ_WEBHOOK_URL" { // FJ_WEBHOOK_URL_OLD must be able to name such a mistake
		cause = "it is a list, and the variable takes one URL"
	}
	if cause != "" {
		r.problem(v.name, "Invalid webhook URL: "+cause, "set %s to a URL such as https://example.com/webhook", v.name)
	}
	return normal
}

func readOldWebhookURL(r *reader, v value) {
	if r.c.OldWebhookURL = webhookURL(r, v); v.text != "" && !r.set("FJ_WEBHOOK_URL") {
		r.problem(v.name, v.name+" is set, but FJ_WEBHOOK_URL is not.", "set FJ_WEBHOOK_URL to the new value, or unset %s", v.name)
	}
}

// beginsURL also matches a mistyped scheme, so that the entry is refused.
var beginsURL = regexp.MustCompile(`^["']?([a-zA-Z]+:/|(?i:https?)[:/])`)

// beginsHost matches a URL whose scheme is missing.
var beginsHost = regexp.MustCompile(`^[\w.-]+(:\d+|\.[a-zA-Z]+|/)`)

// otherSeparator matches a semicolon or a bar between two URLs.
var otherSeparator = regexp.MustCompile(`(\S)\s*[;|]\s*(["']?(?i:https?)://)`)

// splitURLs takes a list as it is written in a shell or in YAML. Within a path or a query, a comma
// separates only if a URL follows, because a single URL may contain commas.
func splitURLs(text string) (urls []string) {
	if text = strings.TrimSpace(text); strings.HasPrefix(text, "[") {
		text = strings.TrimSuffix(text[1:], "]")
	}
	for word := range strings.FieldsSeq(otherSeparator.ReplaceAllString(text, "$1 $2")) {
		open := false // the last entry may continue
		for part := range strings.SplitSeq(strings.Trim(word, ","), ",") {
			if open && !beginsURL.MatchString(part) && (strings.Contains(urls[len(urls)-1], "?") || !beginsHost.MatchString(part)) {
				urls[len(urls)-1] += "," + part
			} else {
				urls = append(urls, part)
			}
			last := urls[len(urls)-1]
			open = (strings.Contains(last, "?") || strings.Count(last, "/") > 2) && !strings.HasSuffix(last, `"`) && !quoted(last)
		}
	}
	for i, entry := range urls {
		urls[i] = strings.Trim(entry, `"'`)
	}
	return slices.DeleteFunc(urls, func(entry string) bool { return entry == "" || entry == "-" })
}

func readLiveKitWebhookURLs(r *reader, v value) {
	var urls []Secret
	for i, entry := range splitURLs(v.text) {
		normal, cause := parseWebhookURL(entry)
		if cause != "" {
			r.problem(v.name, fmt.Sprintf("Invalid webhook URL in entry %d: %s", i+1, cause),
				"set %s to URLs such as https://example.com/webhook, with commas between them; write a comma within a path as %%2C", v.name)
			return
		}
		if !slices.Contains(urls, normal) {
			urls = append(urls, normal)
		}
	}
	if len(urls) == 0 {
		return
	}
	if r.c.LiveKit.WebhookURL = urls[0]; len(urls) > 1 {
		r.c.LiveKit.MoreWebhookURLs = urls[1:]
	}
	if len(r.c.LiveKit.Keys) == 0 {
		r.note(slog.LevelWarn, v.name, v.name+" is ignored without FJ_LIVEKIT_KEYS")
	}
}
