package egress

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func (a API) startEgress(ctx context.Context, req *lkpb.StartEgressRequest) (*lkpb.EgressInfo, error) {
	r, err := translate(req)
	if err != nil {
		return nil, err
	}
	return a.start(ctx, r)
}

// translate reads a request of StartEgress as one of StartRoomCompositeEgress, whose checks then apply.
func translate(req *lkpb.StartEgressRequest) (request, error) {
	source := req.GetTemplate()
	switch {
	case req.GetWeb() != nil:
		return request{}, twirp.Errorf(twirp.Unimplemented, "Fjord does not implement the source web; use template")
	case req.GetMedia() != nil:
		return request{}, twirp.Errorf(twirp.Unimplemented, "Fjord does not implement the source media; use template")
	case source == nil:
		return request{}, twirp.Errorf(twirp.InvalidArgument, "the request needs the source template")
	case len(req.Outputs) == 0:
		return request{}, twirp.Errorf(twirp.InvalidArgument, "the request needs outputs")
	}
	c := &lkpb.RoomCompositeEgressRequest{
		RoomName: req.RoomName, Layout: source.Layout, AudioOnly: source.AudioOnly, VideoOnly: source.VideoOnly, CustomBaseUrl: source.CustomBaseUrl,
		Options: &lkpb.RoomCompositeEgressRequest_Preset{Preset: req.GetPreset()}, Webhooks: req.Webhooks,
	}
	if req.GetAdvanced() != nil {
		c.Options = &lkpb.RoomCompositeEgressRequest_Advanced{Advanced: req.GetAdvanced()}
	}
	for _, o := range req.Outputs {
		// An unused storage is checked too, because responses repeat it, and only the secrets of s3 can be hidden.
		if err := cmp.Or(checkStorage(req.Storage), checkStorage(o.Storage), addOutput(c, o, storageOf(o, req))); err != nil {
			return request{}, err
		}
	}
	r := readRequest(c)
	r.original = req
	return r, nil
}

func storageOf(o *lkpb.Output, req *lkpb.StartEgressRequest) storage {
	if o.Storage.GetS3() != nil || o.Storage.GetGcp() != nil {
		return o.Storage
	}
	return req.Storage
}

func checkStorage(s *lkpb.StorageConfig) error {
	if name := unsupportedGCP(s); name != "" {
		return twirp.Errorf(twirp.Unimplemented, "Fjord does not implement storage.%s", name)
	}
	for name, used := range map[string]bool{"azure": s.GetAzure() != nil, "aliOSS": s.GetAliOSS() != nil, "s3.proxy": s.GetS3().GetProxy() != nil} {
		if used {
			return twirp.Errorf(twirp.Unimplemented, "Fjord does not implement storage.%s", name)
		}
	}
	return nil
}

func addOutput(c *lkpb.RoomCompositeEgressRequest, o *lkpb.Output, s storage) error {
	s3, gcp := s.GetS3(), s.GetGcp()
	switch config := o.Config.(type) {
	case *lkpb.Output_File:
		file := &lkpb.EncodedFileOutput{FileType: config.File.GetFileType(), Filepath: config.File.GetFilepath()}
		if s3 != nil {
			file.Output = &lkpb.EncodedFileOutput_S3{S3: s3}
		} else if gcp != nil {
			file.Output = &lkpb.EncodedFileOutput_Gcp{Gcp: gcp}
		}
		c.FileOutputs = append(c.FileOutputs, file)
	case *lkpb.Output_Images:
		images := proto.CloneOf(config.Images)
		if s3 != nil && images.Output == nil {
			images.Output = &lkpb.ImageOutput_S3{S3: s3}
		} else if gcp != nil && images.Output == nil {
			images.Output = &lkpb.ImageOutput_Gcp{Gcp: gcp}
		}
		c.ImageOutputs = append(c.ImageOutputs, images)
	case *lkpb.Output_Stream:
		c.StreamOutputs = append(c.StreamOutputs, config.Stream)
	case *lkpb.Output_Segments:
		c.SegmentOutputs = append(c.SegmentOutputs, withStorage(config.Segments, s))
	default:
		return twirp.Errorf(twirp.InvalidArgument, "each of the outputs needs file, stream, segments or images")
	}
	return nil
}
