package webhook

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// listSuffix follows the URL of a translated webhook that has several receivers, and precedes a
// fingerprint of each. It is a fragment, like room.DefaultWebhookSuffix.
const listSuffix = "#fjord-list="

// OwnFragment begins the fragment of a translated webhook's URL that a request has named, and precedes
// the name of its signing key. The node's settings never replace such a URL.
const OwnFragment = "fjord-own="

func isOwn(url string) bool { return strings.Contains(url, "#"+OwnFragment) }

func (o *Options) orDefault(url string) string {
	if url == "" && o.DefaultURL != "" {
		return o.DefaultURL + room.DefaultWebhookSuffix
	}
	return url
}

// perReceiver returns a translated record once for each of its URLs, and any other record unchanged.
func (o *Options) perReceiver(r eventlog.Record) []eventlog.Record {
	if len(o.TranslatedURLs) == 0 || !eventlog.IsVerbatim(r.Message) || isOwn(r.URL) {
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
func (o *Options) resolve(stored string, translated bool) (url string, changed bool) {
	if translated {
		return o.resolveTranslated(stored)
	}
	url, isDefault := strings.CutSuffix(stored, room.DefaultWebhookSuffix)
	if o.DefaultURL != "" && (isDefault || url == o.OldURL) {
		return o.DefaultURL, url != o.DefaultURL
	}
	return url, false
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
