// Package lkpb has the messages of LiveKit's protocol that Fjord uses, with their field numbers and
// JSON names. A field that is left out stays in a message as an unknown field, so data packets are
// forwarded whole.
//
// The protocol is github.com/livekit/protocol, Copyright 2023 LiveKit, Inc., under the Apache License 2.0.
// TestLiveKitSchema in test/browser compares this package with it.
package lkpb

//go:generate go build -o ../../../../build/protoc-gen-go google.golang.org/protobuf/cmd/protoc-gen-go
//go:generate protoc --plugin=../../../../build/protoc-gen-go --go_out=. --go_opt=paths=source_relative lkagent.proto lkegress.proto lkingress.proto lkmodels.proto lkservice.proto lksignal.proto lksip.proto
