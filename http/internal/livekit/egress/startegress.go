package egress

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// translate reads a request of StartEgress as one of StartRoomCompositeEgress, whose checks then apply.
func translate(req *lkpb.StartEgressRequest) (_ request, err error) {
	c := composite(req)
	var s *source
	switch template := req.GetTemplate(); {
	case req.GetWeb() != nil:
		err = twirp.Errorf(twirp.Unimplemented, "Fjord does not implement the source web; use template")
	case req.GetMedia() != nil:
		s, err = readMedia(c, req.GetMedia())
	case template != nil:
		c.Layout, c.AudioOnly, c.VideoOnly, c.CustomBaseUrl = template.Layout, template.AudioOnly, template.VideoOnly, template.CustomBaseUrl
	default:
		err = twirp.Errorf(twirp.InvalidArgument, "the request needs the source template or media")
	}
	if err == nil && req.GetPreset() == lkpb.EncodingOptionsPreset_PASSTHROUGH {
		s, err = passthrough(c, s, req.Outputs)
	}
	if err == nil && len(req.Outputs) == 0 {
		err = twirp.Errorf(twirp.InvalidArgument, "the request needs outputs")
	}
	if err != nil {
		return request{}, err
	}

	for _, o := range req.Outputs {
		// An unused storage is checked too, so that no part of a request is ignored.
		if err := cmp.Or(checkStorage(req.Storage), checkStorage(o.Storage), addOutput(c, o, storageOf(o, req))); err != nil {
			return request{}, err
		}
	}
	return withSource(c, req, s), nil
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
