package deploy

import (
	"strings"
	"testing"
)

// target gives series, each "name values", the labels of one scrape target.
func target(labels string, series ...string) []string {
	var lines []string
	for _, s := range series {
		lines = append(lines, strings.Replace(s, " ", "{"+labels+"} ", 1))
	}
	return lines
}

func TestAlerts(t *testing.T) {
	text := read(t, "fjord/files/alerts.yaml")
	node := func(series ...string) []string {
		return target(`job="fjord",instance="n1"`, append(series, "up 1x40", "fjord_sockets 0x40")...)
	}
	const filePlays = "fjord_sfu_received_packets_total 0+900000x40"
	for name, c := range map[string]struct {
		series []string
		want   string
	}{
		"a call":                        {node("fjord_sfu_unmuted_peer_tracks 2x40", "fjord_sfu_peer_packets_total 0+900x40"), ""},
		"a camera is away, peers muted": {node("fjord_sfu_tracks 3x40", "fjord_sfu_received_packets_total 5x40", "fjord_sfu_unmuted_peer_tracks 0x40", "fjord_sfu_peer_packets_total 5x40"), ""},
		"UDP is blocked, a file plays":  {node(filePlays, "fjord_sfu_unmuted_peer_tracks 2x40", "fjord_sfu_peer_packets_total 0x40"), "FjordNoMedia"},
		"a peer has just unmuted":       {node("fjord_sfu_unmuted_peer_tracks 0x38 1 1", "fjord_sfu_peer_packets_total 0x40"), ""},
		"10 % loss, a file plays":       {node(filePlays, "fjord_sfu_peer_packets_total 0+900x40", "fjord_sfu_missing_packets_total 0+90x40"), "FjordPacketLoss"},
		"loss on muted tracks":          {node("fjord_sfu_peer_packets_total 0x40", "fjord_sfu_missing_packets_total 0+1x40"), ""},
		"the kernel keeps dropping":     {node("fjord_sfu_kernel_dropped_packets_total 0+300x40"), "FjordKernelDrops"},
		"a panic":                       {node("fjord_panics_total 0x32 1x7"), "FjordPanics"},
		"an old panic":                  {node("fjord_panics_total 1x40"), ""},
		"one stall":                     {node("fjord_sfu_kernel_dropped_packets_total 0x32 90000x7"), ""},
		"every node is down":            {target(`job="media",instance="n1"`, "up 1x9 0x30", "fjord_sockets 0x9 stale"), "FjordDown FjordNodeDown"},
		"every target is gone":          {target(`job="fjord",instance="n1"`, "up 1x9 stale", "fjord_sockets 0x9 stale"), "FjordDown"},
		"a node never started":          {append(node(), `up{job="fjord",instance="n2"} 0x40`), "FjordNodeDown"},
		"a node restarts":               {target(`job="fjord",instance="n1"`, "up 1x38 0 0", "fjord_sockets 0x38 stale"), ""},
		"another program is down":       {append(node(), `up{job="postgres",instance="db"} 0x40`), ""},
		"a node is missing":             {node("fjord_cluster_members 2x40", "fjord_cluster_expected_nodes 3x40"), "FjordNodeMissing"},
		"an egress has failed":          {node("fjord_livekit_egresses_failed_total 0x38 1 1"), "FjordEgressesFailing"},
		"fjord check has an error":      {append(node(), `fjord_problems{kind="configuration",severity="error"} 1x40`), "FjordCheckFails"},
		"an error has just begun":       {append(node(), `fjord_problems{kind="link",severity="error"} _x38 1 1`), ""},
		"a warning lasts":               {append(node(), `fjord_problems{kind="disk",severity="warning"} 1x40`), "FjordCheckWarns"},
		"a warning during a drain":      {append(node(), `fjord_problems{kind="drain",severity="warning"} _x25 1x15`), ""},
		"uploads fail":                  {node("fjord_uploads_failing 1x40"), "FjordUploadsFailing"},
		"webhooks fail":                 {node("fjord_webhook_dropped_total 0x40", "fjord_webhook_failed_total 0+1x40"), "FjordWebhooksDropped"},
		"a receiver is down":            {node("fjord_webhook_oldest_seconds 0+30x40"), "FjordWebhookBacklog"},
		"a receiver restarts":           {node("fjord_webhook_oldest_seconds 0x37 30 60 90"), ""},
		"essential events are evicted":  {append(node(), `fjord_events_evicted_total{kind="essential"} 0+1x40`), "FjordEventsEvicted"},
		"routine events are evicted":    {append(node(), `fjord_events_evicted_total{kind="routine"} 0+1x40`), ""},
		"a renewal fails":               {node("fjord_certificate_renewal_failing 1x40"), "FjordCertificateFailing"},
		"a renewal has just failed":     {node("fjord_certificate_renewal_failing 0x38 1 1"), ""},
		"the disk is nearly full":       {node("fjord_disk_free_bytes 1.5e9x40", "fjord_disk_min_free_bytes 1e9x40"), "FjordDiskLow"},
		"the state file is unwritable":  {node("fjord_state_unwritable 1x40"), "FjordStateUnwritable"},
		"one write has failed":          {node("fjord_state_unwritable 0x38 1 0"), ""},
		"a recording was stopped":       {node("fjord_disk_stopped_components_total 0x38 1 1"), "FjordRecordingsStopped"},
		"the disk has space":            {node("fjord_disk_free_bytes 3e9x40", "fjord_disk_min_free_bytes 1e9x40"), ""},
		"a small disk, no recording":    {node("fjord_disk_free_bytes 1e8x40", "fjord_disk_min_free_bytes 0x40"), ""},
		"an older node's disk is full":  {node("fjord_disk_free_bytes 1e8x40"), "FjordDiskLow"},
	} {
		t.Run(name, func(t *testing.T) {
			expectFiring(t, text, c.want, c.series...)
		})
	}
}
