package signal

// Rejoin is a client's reason for giving up its previous media connection.
type Rejoin struct {
	Cause  string `json:"cause"`
	Detail string `json:"detail"`
}

// NegotiationFailed reports that the browser has rejected a step of a negotiation.
type NegotiationFailed struct {
	// Cause is "offer" or "answer": the description that could not be applied.
	Cause  string `json:"cause"`
	Detail string `json:"detail"`
}

func (NegotiationFailed) event() {}
