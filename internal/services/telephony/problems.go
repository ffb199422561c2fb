package telephony

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/fjord-media/fjord/internal/base/printable"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// maxProblems bounds the list: an outage affects all accounts alike.
const maxProblems = 10

// Problems lists the accounts that this node fails to register. A nil Service has none.
func (s *Service) Problems() []overview.Problem {
	if s == nil {
		return nil
	}
	list := s.registrar.problems()
	slices.SortFunc(list, func(a, b overview.Problem) int { return cmp.Compare(a.Text, b.Text) })
	if more := len(list) - maxProblems; more > 0 {
		list = append(list[:maxProblems], overview.Problem{
			Severity: overview.SeverityWarning, Kind: overview.KindRegistration,
			Text: overview.Count(more, "more SIP account") + " cannot register.", Fix: "The log names them.",
		})
	}
	return list
}

func (r *registrar) problems() (list []overview.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for account, err := range r.unstarted {
		list = append(list, registrationProblem(account, err, "Make the SIP port available to this node."))
	}
	for account, b := range r.bindings {
		if failure := b.Failure(); failure != nil {
			p := registrationProblem(account, failure.Reason, registrationFix(failure))
			p.Since = new(failure.Since)
			list = append(list, p)
		}
	}
	return list
}

func registrationProblem(account string, reason error, fix string) overview.Problem {
	// The registrar chooses the reason phrase, and a terminal shows it.
	return overview.Problem{
		Severity: overview.SeverityWarning, Kind: overview.KindRegistration,
		Text: printable.Text(fmt.Sprintf("The SIP account %s cannot register: %v.", account, reason)),
		Fix:  fix + " The node keeps trying until you delete the account's trunks.",
	}
}

func registrationFix(failure *sip.RegistrationFailure) string {
	switch failure.Status { // SIP shares these codes with HTTP
	case 0:
		return "Check the trunk's address and transport, that the registrar is running, and that no firewall blocks it."
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusProxyAuthRequired:
		return "Check the trunk's username and password, and that the registrar allows this node's address. Writing the trunk makes the node try again at once."
	}
	return "Look for the cause in the registrar's log, or ask the provider."
}
