package webhook

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// listSuffix follows the URL of a translated webhook that has several receivers, and precedes a
// fingerprint of each. It is a fragment, like room.DefaultWebhookSuffix.
const listSuffix = "#fjord-list="

// OwnFragment begins the fragment of a translated webhook's URL that a request has named, and precedes
// the name of its signing key. The node's settings never replace such a URL.
const OwnFragment = "fjord-own="

func isOwn(url string) bool { return strings.Contains(url, "#"+OwnFragment) }

// orDefault returns the URL that a record of a room stores. With "" it has no webhook.
func (o *Options) orDefault(id room.ID, url string) string {
	switch {
	case project.Of(id) != "":
		return o.Projects.ifReceived(routeIn(id, url, false))
	case url == "" && o.DefaultURL != "":
		return o.DefaultURL + room.DefaultWebhookSuffix
	}
	return url
}

// perReceiver returns a translated record once for each of its URLs, and any other record unchanged.
func (o *Options) perReceiver(r eventlog.Record) []eventlog.Record {
	if !eventlog.IsVerbatim(r.Message) || isOwn(r.URL) {
		return []eventlog.Record{r}
	}
	if project.Of(r.Room) != "" {
		r.URL = projectTranslatedURL
		return []eventlog.Record{r}
	}
	if len(o.TranslatedURLs) == 0 {
		return []eventlog.Record{r}
	}

	suffix := ""
	if len(o.TranslatedURLs) > 1 {
		suffix = listSuffix + strings.Join(fingerprints(o.TranslatedURLs...), ".")
	}
	records := make([]eventlog.Record, len(o.TranslatedURLs))
	for i, url := range o.TranslatedURLs {
		records[i] = r
		if records[i].URL = url + suffix; i > 0 { // the log and the outbox take equal ids for one record
			records[i].ID = fmt.Sprint(r.ID, "_", i)
		}
	}
	return records
}

func fingerprints(urls ...string) (list []string) {
	for _, url := range urls {
		list = append(list, fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(url))))
	}
	return list
}

// resolve returns where a record with a stored URL goes under this node's settings, and whether that
// is another receiver than before.
func (o *Options) resolve(key queueKey, stored string) (to route, changed bool) {
	switch {
	case project.Of(key.room) != "":
		return routeIn(key.room, stored, key.ordered), false
	case key.ordered:
		to.url, changed = o.resolveTranslated(stored)
		return to, changed
	}
	to.url = room.WebhookDefaults{URL: o.DefaultURL, OldURL: o.OldURL}.Resolve(stored)
	return to, to.url != strings.TrimSuffix(stored, room.DefaultWebhookSuffix)
}

// resolveTranslated replaces the n-th URL that has left the list with the n-th that has entered it. The
// URLs that have stayed have their own copy of the event.
func (o *Options) resolveTranslated(stored string) (url string, changed bool) {
	url, list, several := strings.Cut(stored, listSuffix)
	if slices.Contains(o.TranslatedURLs, url) || isOwn(url) {
		return url, false
	}
	before, now := fingerprints(url), fingerprints(o.TranslatedURLs...)
	own := before[0]
	if several {
		before = strings.Split(list, ".")
	}
	removed := slices.DeleteFunc(slices.Clone(before), func(old string) bool { return slices.Contains(now, old) })
	added := slices.DeleteFunc(slices.Clone(o.TranslatedURLs), func(u string) bool { return slices.Contains(before, fingerprints(u)[0]) })
	if i := slices.Index(removed, own); i >= 0 && i < len(added) {
		return added[i], true
	}
	return url, false
}
