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

func storageOf(o *lkpb.Output, req *lkpb.StartEgressRequest) *lkpb.StorageConfig {
	if o.Storage.GetS3() != nil || o.Storage.GetGcp() != nil {
		return o.Storage
	}
	return req.Storage
}

func checkStorage(s *lkpb.StorageConfig) error {
	for _, name := range unsupportedOf(s) {
		if name != assumeRole { // the output that uses the storage refuses that
			return twirp.Errorf(twirp.Unimplemented, "Fjord does not implement storage.%s", name)
		}
	}
	return nil
}

// addOutput gives an output the storage, unless it has its own.
func addOutput(c *lkpb.RoomCompositeEgressRequest, o *lkpb.Output, s *lkpb.StorageConfig) error {
	switch config := o.Config.(type) {
	case *lkpb.Output_File:
		file := convert(&lkpb.EncodedFileOutput{}, config.File)
		c.FileOutputs = append(c.FileOutputs, convert(file, s))
	case *lkpb.Output_Images:
		c.ImageOutputs = append(c.ImageOutputs, convert(proto.CloneOf(config.Images), s))
	case *lkpb.Output_Stream:
		c.StreamOutputs = append(c.StreamOutputs, config.Stream)
	case *lkpb.Output_Segments:
		c.SegmentOutputs = append(c.SegmentOutputs, convert(proto.CloneOf(config.Segments), s))
	default:
		return twirp.Errorf(twirp.InvalidArgument, "each of the outputs needs file, stream, segments or images")
	}
	return nil
}
