package forward

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/saved"
)

func TestMoveForgetsNoField(t *testing.T) {
	t.Run("link", checkSavedLink)
	t.Run("published tracks", checkSavedPublications)
	t.Run("subscriptions", checkSavedSubscriptions)
}

func checkSavedLink(t *testing.T) {
	type state struct {
		Reception
		Sending
	}
	saved.Check[Link, state](t, saved.As{"meter": "Played", "up": "Reception", "down": "Sending"}, saved.Transient{
		"the new session supplies them": "Side node options listener tally",
	})
	saved.Check[uplink, state](t, saved.As{
		"config": "Lines", "ssrc": "FeedbackSSRC", "sources": "Sources", "order": "Sources", "everLimited": "EverLimited",
	}, saved.Transient{
		"they belong to this node":        "link transport tally pool",
		"they are buffers of one batch":   "run due recovered",
		"the new path is measured afresh": "clock arrived stability backlog overload inbound limit redundancy gaps packets",
		"timers start again":              "report heartbeatAt",
	})
	saved.Check[Inputs, state](t, saved.As{
		"mids": "Lines", "declared": "Lines.SSRC Lines.RTX", "transportNumber": "TransportNumber", "sendTime": "SendTime",
	}, saved.Transient{"the next offer has these m-lines again": "open"})
	saved.Check[downlink, state](t, saved.As{"cname": "CNAME", "sequence": "TransportSequence", "bandwidth": "Estimate"}, saved.Transient{
		"they belong to this node":                     "link transport mu realignment numbers",
		"the subscription policy restarts the streams": "list",
		"the client requests lost packets again":       "pacing",
		"the new path is measured afresh":              "roundTrip delivery audioLoss stall sampled",
		"timers start again":                           "report rrtrAt",
	})
	saved.Check[bandwidth, state](t, saved.As{"estimator": "Estimate"}, saved.Transient{
		"the next allocation sets them":   "limited spareRate estimate wanted repairs repairRate copies spares behindAt speaker ladders tracks",
		"the new path is measured afresh": "seen state distance distanceAt queued",
		"timers start again":              "shareAt tellAt",
	})
}

func checkSavedPublications(t *testing.T) {
	saved.Check[upLine, lineState](t, saved.As{
		"track": "Track", "payloadType": "PayloadType", "rtxType": "RTXType", "redType": "REDType", "ssrc": "SSRC", "rtx": "RTX",
		"mid": "MidID", "rid": "RID", "rrid": "RepairedRID", "rids": "OfferedRIDs", "level": "Level", "descriptor": "Descriptor", "nack": "NACK",
	}, nil)
	saved.Check[UpTrack, Reception](t, saved.As{
		"config": "Lines.Track", "offered": "Lines.Offered", "track": "Lines.Published", "ssrcs": "Sources.SSRC",
		"dynacast": "Lines.Stopped", "epochs": "Lines.Epochs", "backup": "Lines.Backup BackupSources", "needed": "Lines.Needed",
		"rids": "Lines.Track.RIDs", // only clients that cannot move have rids of their own
	}, saved.Transient{
		"it belongs to this node":      "link",
		"the next packets refill them": "frames vad",
	})
	saved.Check[dynacast, lineState](t, saved.As{"stopped": "Stopped"}, saved.Transient{"the new node has other subscribers": "since subscribed until"})
	saved.Check[source, sourceState](t, saved.As{
		"line": "Mid", "variant": "Variant", "repair": "Repair", "epoch": "Epoch", "skipped": "Skipped", "unwrap": "Highest",
	}, saved.Transient{
		"the next packets set them":       "of heard fresh",
		"a retired source is not saved":   "retired",
		"the new path is measured afresh": "repeats told counted missing reception arrivals",
	})
	saved.Check[Track, lineState](t, saved.As{
		"id": "Track.ID", "config": "Track", "lineage": "Track.Lineage", "variants": "Variants", "metadata": "Track.Metadata",
		"mutedBy": "Track.MutedBy", "screen": "Track.Source Track.Metadata", "disabled": "Track.Disabled", "audience": "Track.Audience",
		"backup": "Track.Backup Backup.Variants",
	}, saved.Transient{
		"they belong to this node":           "created owner shadow memo forwarded tally workers levels overload socket mu closed lowestUntil trunkPaused",
		"the new node has other subscribers": "subs awaited joins available",
		"the next packets set them":          "speech loudness spokeAt",
	})
	saved.Check[Variant, lineState](t, saved.As{
		"index": "Track.RIDs", "rid": "Track.RIDs", "declared": "Variants.Declared", "measured": "Variants.Measured", "active": "Variants.Active",
		"layers": "Variants.Layers", "height": "Variants.Height",
	}, saved.Transient{
		"they belong to this node":           "track fanOut resumed",
		"they are on this node's clock":      "heard requested clock relayedJoin",
		"the new node has other subscribers": "needed fetches",
		"the next packets set them":          "history first line packets bytes since good meter frames frameTime highest newest flowing expected keyFrameSize",
	})
}

func checkSavedSubscriptions(t *testing.T) {
	saved.Check[downTrack, Inheritance](t, saved.As{
		"track": "Lineage", "rewrite": "Sent", "choice": "Variant Suspended", "behind": "Seen", "stalled": "Variant", "repair": "Repair",
		"outage": "Unconfirmed", "floor": "Last", "lost": "Lost", "line": "Lost", "packets": "Packets", "octets": "Octets", "keyFrames": "WantsKeyFrame",
		"playout": "PlayoutDelay",
	}, saved.Transient{
		"they belong to this node":               "link down mu stream ended superseded",
		"the subscription's slot saves them":     "codec ssrc rtx",
		"they describe how a stream began":       "replayed waiting newSource lead",
		"they describe this node's last packets": "audio sealed retries backfill keyFrame newest",
		"the new path is measured afresh":        "rank upgrades reported",
	})
	saved.Check[rewriter, Sent](t, saved.As{
		"target": "Layer", "newest": "Variant First Out Timestamp Shift Layer", "earlier": "Earlier", "seen": "Seen", "last": "Last", "given": "Given",
		"lastRTP": "LastRTP", "lastAt": "Age", "picture": "Picture", "any": "Any", "interrupted": "Variant",
		"dropped": "Dropped", "droppedRTP": "DroppedRTP", "descriptors": "Descriptors",
	}, saved.Transient{
		"they follow from the codec":      "clockRate renumber",
		"only the newest stream is saved": "count stream",
	})
	saved.Check[segment, Sent](t, saved.As{
		"variant": "Variant", "first": "First", "out": "Out", "timestamp": "Timestamp", "shift": "Shift", "layer": "Layer",
	}, saved.Transient{"a segment is not saved while it sends from the cache": "live liveRTP", "descriptors continue from a keyframe": "edit"})
	saved.Check[choice, Sent](t, saved.As{"current": "Variant", "notified": "Suspended"}, saved.Transient{
		"the subscription's slot saves them": "wanted paused",
		"the next allocation sets them":      "target pending reason settled limit granted grantedRate suspended",
		"timers start again":                 "raisingSince joinedAt",
	})
}
