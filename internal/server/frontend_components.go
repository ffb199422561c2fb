package server

import (
	"cmp"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component/segments"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/lazy"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/file"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/rtmp"
	"github.com/fjord-media/fjord/internal/component/rtsp"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/services/hostrec"
)

// components are the types of components that rooms of this node may have.
func (f *frontend) components() map[string]component.Kind {
	cfg := f.cfg
	kinds := map[string]component.Kind{}
	disk := f.disk
	hasSpace := func(string) bool { return !disk.Space().Below(diskspace.Low) }
	always := func(component.Options) bool { return true }
	program := lazy.Value(f.ffmpeg)
	transcoders := lazy.Value(func() *ffmpeg.Transcoders { return ffmpeg.NewTranscoders(program(), cfg.MaxTranscoders) })
	f.encoders.transcoders = transcoders
	needsFFmpeg := func(name string) bool { return name != room.ComponentSIP && name != room.ComponentFile }
	if (cfg.RTMPPort != 0 || slices.ContainsFunc(cfg.ComponentsUsed, needsFFmpeg)) && program() != "" {
		f.encoders.probe = ffmpeg.NewProbe(program())
	}
	for _, name := range cfg.ComponentsUsed {
		switch name {
		case room.ComponentFile:
			kinds[name] = file.Kind{Folder: filepath.Join(cfg.ResourcesBasePath, recordings.SourcesFolder), Transcoders: transcoders()}
		case room.ComponentRTSP:
			kinds[name] = rtsp.Kind{Transcoders: transcoders()}
		case room.ComponentHLS:
			kinds[name] = hls.Kind{
				Resources: cfg.ResourcesBasePath, Streams: &f.recordings.Streams, Uploads: f.recordings.Uploads, HasSpace: hasSpace, FFmpeg: program(),
				Load: f.counts.composers,
			}
			kinds[name] = spaceLimited{kinds[name], disk, hls.Stores, f.counts.outOfSpace}
			egress := segments.Kind{
				Resources: cfg.ResourcesBasePath, Leftovers: &f.recordings.Streams.Leftovers, Nodes: f.recordings.Streams.Nodes, Runs: f.recordings.Runs,
				Uploads: f.recordings.Uploads, HasSpace: hasSpace, FFmpeg: program(), Probe: f.encoders.probe, Progress: f.egress.Report, Load: f.counts.composers,
			}
			kinds[room.SegmentsKind] = f.counts.count(name, spaceLimited{egress, disk, always, f.counts.outOfSpace})
		case room.ComponentSIP:
			kinds[name] = sip.Kind{Agent: f.phones}
		case room.ComponentRecording:
			kinds[name] = recording.Kind{
				Library: f.recordings.Library, Ledger: &f.recordings.Ledger, Environment: cfg.S3.Used(), Prefix: cfg.S3.PathPrefix, Uploads: f.recordings.Uploads, HasSpace: hasSpace, FFmpeg: program(),
				Probe: f.encoders.probe, Progress: f.egress.Report, Load: f.counts.composers,
			}
			kinds[name] = spaceLimited{kinds[name], disk, always, f.counts.outOfSpace}
		case room.ComponentRTMP:
			kinds[name] = rtmp.Kind{FFmpeg: program(), Probe: f.encoders.probe, Allow: addressrule.Rule(cfg.RTMPAllow), Progress: f.egress.Report, Load: f.counts.composers}
		}
		kinds[name] = f.counts.count(name, kinds[name])
	}
	for name, stores := range map[string]func(component.Options) bool{room.ComponentRecording: always, room.SegmentsKind: always, room.ComponentHLS: hls.Stores} {
		if kind := kinds[name]; kind != nil {
			kinds[name] = metered{kind, f.usage, stores}
		}
	}

	compositions := component.NewQuota(cfg.MaxCompositions, component.ErrCompositionLimit)
	for name, counts := range map[string]func(component.Options) bool{
		room.ComponentRecording: recording.ComposesVideo, room.SegmentsKind: segments.ComposesVideo, room.ComponentRTMP: always,
	} {
		if kind := kinds[name]; kind != nil {
			kinds[name] = compositions.Apply(kind, counts)
		}
	}
	return kinds
}

// ffmpeg is the path of the program; "": there is none.
func (f *frontend) ffmpeg() string {
	path, err := findFFmpeg(f.cfg.FFmpeg)
	if err != nil {
		f.main.Warn("ffmpeg isn't installed: HLS streams show one video track at a time, recordings are not composed, and cameras, files and RTMP encoders are not transcoded. Install it, or set FJ_FFMPEG to its path or to `off`")
		return ""
	}
	return path
}

// findFFmpeg takes the value of FJ_FFMPEG. It returns "" without an error for "off".
func findFFmpeg(setting string) (string, error) {
	if strings.EqualFold(setting, "off") {
		return "", nil
	}
	return exec.LookPath(cmp.Or(setting, "ffmpeg"))
}

func (f *frontend) recorder() hostrec.Recorder {
	program, _ := findFFmpeg(f.cfg.FFmpeg) // components has logged the error
	return hostrec.Recorder{Bucket: f.recordings.Uploads, NoFFmpeg: program == ""}
}
