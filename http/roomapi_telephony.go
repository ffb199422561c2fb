package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// phoneHandler returns the response's data, or nil for 204.
type phoneHandler func(ctx context.Context, c *gin.Context) (any, error)

func (a *roomAPI) telephonyRoutes(auth gin.IRoutes) {
	s := a.Telephony
	route := func(method, path string, status int, handle phoneHandler) {
		auth.Handle(method, "/telephony/"+path, func(c *gin.Context) { a.servePhones(c, status, handle) })
	}
	command := func(ctx context.Context, c *gin.Context, command telephony.Command) (any, error) {
		command.ID = c.Param("id")
		return s.Do(ctx, command)
	}
	putTrunk := withBody(func(ctx context.Context, c *gin.Context, t telephony.Trunk) (any, error) {
		t.ID = c.Param("id")
		err := cmp.Or(t.CheckEffects(), checkPatterns("numbers", t.Numbers), checkPatterns("allowedCallers", t.AllowedCallers), t.CheckSource())
		if err != nil {
			return nil, err
		}

		t, err = s.PutTrunk(ctx, t)
		if err == nil && t.Direction == telephony.Inbound {
			a.warnOfDialIn(c)
		}
		return showTrunk(t), err
	})
	route("POST", "trunk", http.StatusCreated, putTrunk)
	route("PUT", "trunk/:id", http.StatusOK, putTrunk)
	route("GET", "trunk", http.StatusOK, func(ctx context.Context, _ *gin.Context) (any, error) { return showAll(s.Trunks(ctx), showTrunk), nil })
	route("DELETE", "trunk/:id", http.StatusNoContent, func(ctx context.Context, c *gin.Context) (any, error) { return nil, s.DeleteTrunk(ctx, c.Param("id")) })
	route("POST", "rule", http.StatusCreated, withBody(func(ctx context.Context, c *gin.Context, r telephony.Rule) (any, error) {
		// LiveKit's service accepts such rules.
		err := cmp.Or(checkPatterns("numbers", r.Numbers), checkPatterns("callers", r.Callers), s.CheckTrunks(ctx, r))
		if err != nil {
			return nil, err
		}

		r.RoomConfig = nil
		r, err = s.AddRule(ctx, r)
		if err == nil {
			a.warnOfDialIn(c)
			a.warnOfRuleRoom(c, r)
		}
		return showRule(r), err
	}))
	route("GET", "rule", http.StatusOK, func(ctx context.Context, _ *gin.Context) (any, error) { return showAll(s.Rules(ctx), showRule), nil })
	route("DELETE", "rule/:id", http.StatusNoContent, func(ctx context.Context, c *gin.Context) (any, error) { return s.DeleteRule(ctx, c.Param("id")) })
	route("POST", "call", http.StatusCreated, withBody(func(ctx context.Context, _ *gin.Context, d telephony.Dialing) (any, error) {
		d.SeesProjects = true
		dialed, err := s.Dial(ctx, d)
		return dialed.Call, err
	}))
	route("GET", "call", http.StatusOK, func(ctx context.Context, _ *gin.Context) (any, error) { return s.Calls(ctx), nil })
	route("GET", "call/:id", http.StatusOK, func(ctx context.Context, c *gin.Context) (any, error) { return command(ctx, c, telephony.Command{}) })
	route("DELETE", "call/:id", http.StatusNoContent, func(ctx context.Context, c *gin.Context) (any, error) {
		return command(ctx, c, telephony.Command{HangUp: true})
	})
	route("POST", "call/:id/dtmf", http.StatusNoContent, withBody(func(ctx context.Context, c *gin.Context, body struct{ Digits string }) (any, error) {
		return command(ctx, c, telephony.Command{Digits: &body.Digits})
	}))
	route("POST", "call/:id/transfer", http.StatusOK, withBody(func(ctx context.Context, c *gin.Context, r telephony.Referral) (any, error) {
		return command(ctx, c, telephony.Command{Transfer: &r})
	}))
}

func (a *roomAPI) warnOfDialIn(c *gin.Context) {
	if !a.Telephony.DialsIn() {
		a.errors.warn(c, "this node takes no calls from phones: set FJ_SIP_DIAL_IN=true, and restart it")
	}
}

// checkPatterns refuses a number that ends with an asterisk. It would match only itself, and the calls that it
// is meant for would go to a trunk or a rule without numbers, which may lack its password or its PIN.
func checkPatterns(field string, numbers []string) error {
	if slices.ContainsFunc(numbers, func(n string) bool { return strings.HasSuffix(n, "*") }) {
		return fmt.Errorf("%w: '%s' takes no patterns; list each number, or leave the field out for all", telephony.ErrInvalid, field)
	}
	return nil
}

// warnOfRuleRoom reports a rule that would refuse its callers, or send them to a room that the user has not meant.
// Neither is an error: LiveKit's rooms may have any name, and the room may be created later.
func (a *roomAPI) warnOfRuleRoom(c *gin.Context, r telephony.Rule) {
	id := room.ID(r.Room)
	if !id.Valid() {
		if r.Room != "" {
			a.errors.warn(c, "'roomId' has a space or another character that POST /room refuses, so callers reach only a LiveKit room with exactly that name")
		}
		return
	}
	if r.CreateRoom {
		return
	}
	_, err := a.Rooms.Get(room.WithAttendingPeers(c.Request.Context()), id)
	if !errors.Is(err, room.ErrNotFound) {
		return
	}
	if _, _, elsewhere := a.addresses.nodeOf(c.Request.Context(), id); !elsewhere {
		advise(c.Writer, `the rule refuses callers while its room does not exist: create the room, or use a rule with "createRoom":true`)
	}
}

func withBody[Body any](handle func(context.Context, *gin.Context, Body) (any, error)) phoneHandler {
	return func(ctx context.Context, c *gin.Context) (any, error) {
		var body Body
		if len(paramsOf(c.Request).query) > 0 {
			return nil, fmt.Errorf("%w: the query is ignored; send the fields in the body", telephony.ErrInvalid)
		}

		text, _ := json.Marshal(paramsOf(c.Request).body) // it came as JSON
		err := json.Unmarshal(text, &body)
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			return nil, fmt.Errorf("%w: '%.64s' cannot be of the type %.20s", telephony.ErrInvalid, wrong.Field, wrong.Value)
		} else if err != nil {
			return nil, fmt.Errorf("%w: %.100s", telephony.ErrInvalid, strings.TrimPrefix(err.Error(), "json: "))
		}
		return handle(ctx, c, body)
	}
}

func (a *roomAPI) servePhones(c *gin.Context, status int, handle phoneHandler) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), admitLimit)
	defer cancel()
	result, err := any(nil), telephony.ErrOff
	if a.Telephony != nil {
		result, err = handle(ctx, c)
	}
	switch {
	case err == nil && status == http.StatusNoContent:
		noContent(c)
	case err == nil:
		writeJSON(c.Writer, status, data{result})
	case errors.Is(err, admit.ErrNoDialect):
		writeError(c.Writer, http.StatusNotImplemented, err.Error())
	case errors.Is(err, context.DeadlineExceeded):
		writeError(c.Writer, http.StatusServiceUnavailable, "A node has not responded in time")
	case roomerr.Status(err) != 0:
		operations.NoteCause(ctx, err)
		adviseOn(c.Writer, err)
		writeError(c.Writer, roomerr.Status(err), err.Error())
	default:
		a.refuseOptions(c, err)
	}
}

func showAll[R, J any](records []R, show func(R) J) []J {
	shown := make([]J, len(records))
	for i, r := range records {
		shown[i] = show(r)
	}
	return shown
}

func showTrunk(t telephony.Trunk) telephony.Trunk {
	t.Password = ""
	return t
}

func showRule(r telephony.Rule) telephony.Rule {
	r.Salt, r.RoomConfig = "", nil
	return r
}
