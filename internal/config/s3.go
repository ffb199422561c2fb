package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/s3config"
)

// finishS3 checks that the credentials are complete. Four empty ones, which a
// compose file makes of unset variables, are none.
func finishS3(r *reader) {
	var missing []string
	present := false
	names := []string{"FJ_S3_BUCKET", "FJ_S3_REGION", "FJ_S3_ACCESS_KEY_ID", "FJ_S3_SECRET_ACCESS_KEY"}
	if r.c.S3.UseRole {
		for _, name := range names[2:] {
			if strings.TrimSpace(r.seen[name].text) != "" {
				r.problem(r.seen[name].name, "FJ_S3_USE_ROLE and an access key exclude each other", "unset %s, or FJ_S3_USE_ROLE", r.seen[name].name)
			}
		}
		names, present = names[:2], true
	}
	defer checkS3(r)
	for _, name := range names {
		if strings.TrimSpace(r.seen[name].text) == "" {
			missing = append(missing, name)
		} else {
			present = true
		}
	}
	if !present {
		r.c.S3 = S3{PathPrefix: r.c.S3.PathPrefix, Endpoint: r.c.S3.Endpoint}
		return
	}
	if len(missing) > 0 && r.c.S3.UseRole {
		r.problem(missing[0], "FJ_S3_USE_ROLE needs FJ_S3_BUCKET and FJ_S3_REGION", "set %s", strings.Join(missing, ", "))
	} else if len(missing) > 0 {
		r.problem(missing[0], "Either all S3 credentials have to be set: `FJ_S3_BUCKET`, `FJ_S3_REGION`, `FJ_S3_ACCESS_KEY_ID`, `FJ_S3_SECRET_ACCESS_KEY`, or none must be set.\n"+
			"Currently, the following required credentials are missing: "+inspectStrings(missing)+".",
			"set %s, or unset the others", strings.Join(missing, ", "))
	}
}

// checkS3 refuses values that cannot work, so that no upload fails for them after a meeting.
func checkS3(r *reader) {
	s := &r.c.S3
	endpoint := func(text string) error {
		_, err := s3config.Endpoint(text, strings.TrimSpace(s.Bucket))
		return err
	}
	for _, v := range []struct {
		name  string
		value *string
		check func(string) error
	}{
		{"FJ_S3_ENDPOINT", &s.Endpoint, endpoint},
		{"FJ_S3_BUCKET", &s.Bucket, s3config.CheckBucket},
		{"FJ_S3_REGION", &s.Region, func(text string) error { return s3config.CheckRegion(text, false) }},
		{"FJ_S3_ACCESS_KEY_ID", (*string)(&s.AccessKeyID), s3config.CheckCredential},
		{"FJ_S3_SECRET_ACCESS_KEY", (*string)(&s.SecretAccessKey), s3config.CheckCredential},
		{"FJ_S3_SESSION_TOKEN", (*string)(&s.SessionToken), s3config.CheckCredential},
		{"FJ_S3_PATH_PREFIX", &s.PathPrefix, s3config.CheckPrefix},
	} {
		// Placeholders that no upload will use must not keep a node from starting.
		unused := v.name == "FJ_S3_ENDPOINT" && !s.Used() || v.name == "FJ_S3_BUCKET" && !slices.Contains(r.c.ComponentsUsed, "recording")
		if *v.value = strings.TrimSpace(*v.value); *v.value == "" || unused {
			continue
		}
		if err := v.check(*v.value); err != nil {
			name := r.seen[v.name].name
			r.problem(name, fmt.Sprintf("%s %v", name, err), "correct %s", name)
		}
	}
}
