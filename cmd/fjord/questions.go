package main

import (
	"maps"

	"github.com/fjord-media/fjord/cluster"
)

// questions are what this node answers other Fjord nodes.
func (s *server) questions() cluster.Questions {
	questions := cluster.Questions{
		questionOverview: overviews{s}.answer,
		questionRooms:    roomPages{s}.answer,
		questionHistory:  measurements{s}.answerHistory,
		questionPeers:    measurements{s}.answerPeers,
		questionEndOffer: s.answerEndOffer,
	}
	maps.Copy(questions, s.archive.Own.Handlers())
	return questions
}
