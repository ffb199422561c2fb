package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	urfave "github.com/urfave/cli/v3"
)

// usageArgs are the flags of fjord usage.
type usageArgs struct {
	csv, json bool
	partial   bool
	query     url.Values
}

type shownMinutes struct{ ParticipantMinutes, RecordedMinutes float64 }

type shownUsage struct {
	shownMinutes
	Days []struct {
		shownMinutes
		Date, Project string
	}
	MissingNodes []string
}

func usageCommand() command {
	a := usageArgs{query: url.Values{}}
	sets := func(names ...string) func(string) error {
		return func(value string) error {
			for _, name := range names {
				a.query.Set(name, value)
			}
			return nil
		}
	}

	return command{
		name: "usage", args: "[flags] [PROJECT]", summary: "print the participant minutes and recorded minutes of each day, for billing",
		uses: localAPIVariables(), run: func(c call) int { return runUsage(c, a) },
		flags: []urfave.Flag{
			valueFlag("month", "month", "only this month, such as 2027-01", func(value string) error {
				if _, err := time.Parse("2006-01", value); err != nil {
					return errors.New("want a month such as 2027-01")
				}
				return sets("from", "to")(value)
			}),
			valueFlag("from", "date", "the first day or month, in UTC", sets("from")),
			valueFlag("to", "date", "the last day or month", sets("to")),
			switchFlag("csv", "print CSV", &a.csv),
			switchFlag("partial", "print the CSV even if minutes of a node that is down may be missing", &a.partial),
			switchFlag("json", "print the server's response", &a.json),
		},
		examples: []string{"fjord usage clinic-a", "fjord usage --month=2027-01 --csv > january.csv"},
	}
}

func runUsage(c call, a usageArgs) int {
	if len(c.args) > 1 || (a.csv && a.json) {
		_, _ = fmt.Fprintln(c.stderr, "Usage: fjord usage [--month MONTH | --from DATE --to DATE] [--csv [--partial] | --json] [PROJECT]")
		return exitUsage
	}
	if len(c.args) == 1 {
		a.query.Set("project", c.args[0])
	}

	return runWithServer(c, "usage", func(server restClient) error {
		if !a.csv {
			return askAndPrint(c, server, http.MethodGet, "/usage?"+a.query.Encode(), nil, a.json, printMinutes)
		}
		if a.partial {
			a.query.Set("partial", "true")
		}
		return server.request(http.MethodGet, "/usage.csv?"+a.query.Encode(), nil, func(response *http.Response) error {
			_, err := io.Copy(c.stdout, response.Body)
			return err
		})
	})
}

func printMinutes(w io.Writer, u shownUsage) {
	_, _ = fmt.Fprintln(w, "DATE\tPROJECT\tPARTICIPANT MINUTES\tRECORDED MINUTES")
	for _, d := range u.Days {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%.2f\t%.2f\n", d.Date, cmp.Or(d.Project, "-"), d.ParticipantMinutes, d.RecordedMinutes)
	}
	_, _ = fmt.Fprintf(w, "total\t\t%.2f\t%.2f\n", u.ParticipantMinutes, u.RecordedMinutes)

	if len(u.MissingNodes) > 0 {
		_, _ = fmt.Fprintf(w, "\nThe latest usage of %s may be missing.\n", strings.Join(u.MissingNodes, ", "))
	}
}
