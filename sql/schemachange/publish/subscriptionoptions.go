package publish

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/replication/subscription"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// subscriptionParams are the options of a statement about a subscription. Those that are not stored have a field here.
type subscriptionParams struct {
	*subscription.Record
	connect, enabled, createSlot, copyData, refresh bool
	// given are the names of the options in the statement.
	given []string
}

// The options of each statement.
var (
	alterSubscriptionOptions = []string{"slot_name", "synchronous_commit", "binary", "streaming", "disable_on_error", "two_phase",
		"origin", "failover", "run_as_owner", "password_required"}
	createSubscriptionOptions = append([]string{"connect", "enabled", "create_slot", "copy_data"}, alterSubscriptionOptions...)
)

// parseSubscriptionOptions reads the options of a statement. It sets the stored ones in r.
func parseSubscriptionOptions(r *subscription.Record, opts []ast.Option, allowed ...string) (*subscriptionParams, error) {
	p := &subscriptionParams{Record: r, connect: true, enabled: true, createSlot: true, copyData: true, refresh: true}
	for _, o := range opts {
		switch {
		case !slices.Contains(allowed, o.Name) || o.Namespace != "":
			return nil, sqlstate.New(sqlstate.SyntaxError, "unrecognized subscription parameter: %q", o.Name)
		case p.has(o.Name):
			return nil, change.ErrRedundantOptions().At(o.Pos.Offset())
		}
		p.given = append(p.given, o.Name)
		if err := p.set(o); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *subscriptionParams) has(option string) bool { return slices.Contains(p.given, option) }

func (p *subscriptionParams) set(o ast.Option) (err error) {
	var unsupported bool
	flag := map[string]*bool{
		"connect": &p.connect, "enabled": &p.enabled, "create_slot": &p.createSlot, "copy_data": &p.copyData, "refresh": &p.refresh,
		"binary": &p.Binary, "disable_on_error": &p.DisableOnError,
		"two_phase": &unsupported, "failover": &unsupported, "run_as_owner": &unsupported, "password_required": new(bool),
	}[o.Name]
	if flag != nil {
		*flag, err = change.OptionBool(o)
		if unsupported {
			return sqlstate.Unsupported("the subscription parameter %s = true", o.Name)
		}
		if o.Name == "password_required" && err == nil && !*flag {
			return sqlstate.Unsupported("the subscription parameter password_required = false")
		}
		return err
	}
	if o.Name == "streaming" {
		return p.setStreaming(o)
	}
	if o.Value == nil {
		return sqlstate.New(sqlstate.SyntaxError, "%s requires a parameter", o.Name)
	}
	switch text := change.OptionText(o.Value); {
	case o.Name == "synchronous_commit":
		p.SynchronousCommit = text
		_, err = settings.Check(o.Name, text)
	case o.Name == "origin" && strings.EqualFold(text, "none"):
		err = sqlstate.Unsupported("the subscription parameter origin = none")
	case o.Name == "origin" && !strings.EqualFold(text, "any"):
		err = sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized origin value: %q", text)
	case o.Name == "origin":
	case o.Name == "slot_name" && text == "none":
		p.Slot = ""
	case o.Name == "slot_name":
		p.Slot, err = text, checkSubscriptionSlot(text)
	case text == "none":
		p.Skip = 0
	default:
		p.Skip, err = slot.ParseLSN(text)
		if err == nil && p.Skip == 0 {
			err = sqlstate.New(sqlstate.InvalidParameterValue, "invalid WAL location (LSN): %s", text)
		}
	}
	return err
}

func (p *subscriptionParams) setStreaming(o ast.Option) error {
	switch on, err := change.OptionBool(o); {
	case o.Value != nil && strings.EqualFold(change.OptionText(o.Value), "parallel"):
		p.Streaming = 'p'
	case err != nil:
		return sqlstate.New(sqlstate.SyntaxError, `streaming requires a Boolean value or "parallel"`)
	case on:
		p.Streaming = 't'
	default:
		p.Streaming = 0
	}
	return nil
}

// checkSubscriptionSlot returns an error if no publisher would accept the name of a slot.
func checkSubscriptionSlot(name string) error {
	const lengthMax = 63
	switch {
	case name == "":
		return sqlstate.New(sqlstate.InvalidName, "replication slot name \"\" is too short")
	case len(name) > lengthMax:
		return sqlstate.New(sqlstate.NameTooLong, "replication slot name %q is too long", name)
	case strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != "":
		return sqlstate.New(sqlstate.InvalidName, "replication slot name %q contains invalid character", name).
			WithHint("Replication slot names may only contain lower case letters, numbers, and the underscore character.")
	}
	return nil
}

// reconcile checks the options of CREATE SUBSCRIPTION against each other, and sets the defaults that depend on others.
func (p *subscriptionParams) reconcile() error {
	type dependent struct {
		name string
		on   *bool
	}
	exclusive := func(a, b string) error {
		return sqlstate.New(sqlstate.SyntaxError, "%s and %s = true are mutually exclusive options", a, b)
	}
	dependents := []dependent{{"enabled", &p.enabled}, {"create_slot", &p.createSlot}, {"copy_data", &p.copyData}}
	for _, d := range dependents {
		if !p.connect && *d.on && p.has(d.name) {
			return exclusive("connect = false", d.name)
		}
		*d.on = *d.on && p.connect
	}
	for _, d := range dependents[:2] {
		switch {
		case p.Slot != "" || !*d.on:
		case p.has(d.name):
			return exclusive("slot_name = NONE", d.name)
		default:
			return sqlstate.New(sqlstate.SyntaxError, "subscription with slot_name = NONE must also set %s = false", d.name)
		}
	}
	return nil
}

// changedPublications returns the publications of a subscription after SET, ADD or DROP PUBLICATION.
func changedPublications(old []string, stmt *ast.AlterSubscription) ([]string, error) {
	if err := checkPublicationNames(stmt.Publications); err != nil || stmt.Action == ast.SubscriptionSetPublication {
		return stmt.Publications, err
	}
	list := slices.Clone(old)
	for _, name := range stmt.Publications {
		switch i, add := slices.Index(list, name), stmt.Action == ast.SubscriptionAddPublication; {
		case add && i >= 0:
			return nil, sqlstate.New(sqlstate.DuplicateObject, "publication %q is already in subscription %q", name, stmt.Name)
		case add:
			list = append(list, name)
		case i < 0:
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "publication %q is not in subscription %q", name, stmt.Name)
		default:
			list = slices.Delete(list, i, i+1)
		}
	}
	if len(list) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot drop all the publications from a subscription")
	}
	return list, nil
}

func checkPublicationNames(names []string) error {
	seen := map[string]bool{}
	for _, name := range names {
		if seen[name] {
			return sqlstate.New(sqlstate.DuplicateObject, "publication name %q used more than once", name)
		}
		seen[name] = true
	}
	return nil
}
