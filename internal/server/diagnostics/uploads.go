package diagnostics

import (
	"context"
	"fmt"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// maxUploadProblems bounds the list: an outage affects all uploads alike.
const maxUploadProblems = 10

// uploadProblems are the uploads that fail, and a fault of the FJ_S3_ settings.
func uploadProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	add := func(ownBucket bool, text, fix string) {
		p := overview.Problem{Severity: overview.SeverityError, Kind: overview.KindUpload, Text: text, Fix: fix}
		if ownBucket { // fjord check fails for the installation's bucket, but not for a room's
			p.Setting = "FJ_S3_BUCKET"
		}
		list = append(list, p)
	}
	if err := s.in.Uploads.EnvironmentFault(); err != nil {
		add(true, fmt.Sprintf("Recordings cannot be uploaded: %v.", err), "Check the FJ_S3_ variables and the store. Recordings wait on disk meanwhile.")
	}
	failing, ownUnlisted := 0, false
	for _, up := range s.in.Uploads.Status() {
		if up.Failure == nil {
			continue
		}
		if failing++; failing <= maxUploadProblems {
			cause := strings.TrimSuffix(up.Failure.Error(), ".") // a store's message may be a sentence
			add(up.OwnBucket, fmt.Sprintf("The upload of room %s in %s fails: %s.", up.Room, up.Folder, cause),
				"The node keeps trying. Keep its disk, and check the store, the credentials and the bucket policy.")
		} else if up.OwnBucket {
			ownUnlisted = true
		}
	}
	if failing > maxUploadProblems {
		add(ownUnlisted, fmt.Sprintf("%d more uploads fail.", failing-maxUploadProblems), "The log names them.")
	}
	return list
}
