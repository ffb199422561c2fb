package diagnostics

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// maxUploadProblems bounds the list: an outage affects all uploads alike.
const maxUploadProblems = 10

// uploadProblems are the uploads that fail, and a fault of the FJ_S3_ settings.
func uploadProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	add := func(text, fix string) {
		list = append(list, overview.Problem{Severity: overview.SeverityError, Kind: overview.KindUpload, Text: text, Fix: fix})
	}
	if err := s.in.Uploads.EnvironmentFault(); err != nil {
		add(fmt.Sprintf("Recordings cannot be uploaded: %v.", err), "Check the FJ_S3_ variables and the store. Recordings wait on disk meanwhile.")
		list[0].Setting = "FJ_S3_BUCKET" // fjord check fails for the installation's bucket, but not for a room's
	}
	failing := 0
	for _, up := range s.in.Uploads.Status() {
		if up.Failure == nil {
			continue
		}
		if failing++; failing <= maxUploadProblems {
			add(fmt.Sprintf("The upload of room %s in %s fails: %v.", up.Room, up.Folder, up.Failure),
				"The node keeps trying. Keep its disk, and check the store, the credentials and the bucket policy.")
		}
	}
	if failing > maxUploadProblems {
		add(fmt.Sprintf("%d more uploads fail.", failing-maxUploadProblems), "The log names them.")
	}
	return list
}
