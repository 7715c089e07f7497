package ast

// CreateSubscription is CREATE SUBSCRIPTION.
type CreateSubscription struct {
	Pos
	Name         string
	Connection   string
	Publications []string
	Options      []Option
}

// AlterSubscription is ALTER SUBSCRIPTION, except for RENAME TO and OWNER TO.
type AlterSubscription struct {
	Pos
	Name         string
	Action       SubscriptionAction
	Connection   string
	Publications []string
	Options      []Option
}

// SubscriptionAction is the form of an ALTER SUBSCRIPTION. Its value is the keywords.
type SubscriptionAction string

// The forms of ALTER SUBSCRIPTION.
const (
	SubscriptionEnable          SubscriptionAction = "ENABLE"
	SubscriptionDisable         SubscriptionAction = "DISABLE"
	SubscriptionConnection      SubscriptionAction = "CONNECTION"
	SubscriptionSet             SubscriptionAction = "SET"
	SubscriptionSkip            SubscriptionAction = "SKIP"
	SubscriptionRefresh         SubscriptionAction = "REFRESH PUBLICATION"
	SubscriptionSetPublication  SubscriptionAction = "SET PUBLICATION"
	SubscriptionAddPublication  SubscriptionAction = "ADD PUBLICATION"
	SubscriptionDropPublication SubscriptionAction = "DROP PUBLICATION"
)

// Tag implements Statement.
func (*CreateSubscription) Tag() string { return "CREATE SUBSCRIPTION" }

// Tag implements Statement.
func (*AlterSubscription) Tag() string { return "ALTER SUBSCRIPTION" }
