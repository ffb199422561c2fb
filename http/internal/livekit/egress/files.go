package egress

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component"
)

// mergedFiles has each location once. A file only grows, so the longest description is the newest.
func mergedFiles(a, b []component.File) []component.File {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y component.File) int {
		return cmp.Or(strings.Compare(x.Location, y.Location), cmp.Compare(y.Duration, x.Duration), cmp.Compare(y.Size, x.Size), strings.Compare(y.Note, x.Note))
	})
	return slices.CompactFunc(all, func(x, y component.File) bool { return x.Location == y.Location })
}

// delivered is the file at Location, or zero. Its start is that of its position 0, which Began is not if the first part is lost.
func (o output) delivered() component.File {
	if i := slices.IndexFunc(o.Files, func(f component.File) bool { return f.Location == o.Location }); i >= 0 {
		return o.Files[i]
	}
	return component.File{}
}

// further lists the files beside the one at Location, by their start. A single spare one only repeats that.
func (o output) further() []component.File {
	files := slices.DeleteFunc(slices.Clone(o.Files), func(f component.File) bool { return f.Location == o.Location })
	if len(files) == 1 && files[0].Spare {
		return nil
	}

	slices.SortStableFunc(files, func(x, y component.File) int { return cmp.Compare(x.Began, y.Began) })
	return files
}

func (r record) countFurther() (n int) {
	for _, o := range r.Outputs {
		n += len(o.further())
	}
	return n
}
