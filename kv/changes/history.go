package changes

import (
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// History is a sender for reads of the past. After a switch to a standby cluster, the past consists of parts, and each part is stored
// in the cluster that was the primary at the time (package server/standby). History sends each read to the right cluster.
type History interface {
	// Send reads. An interval of changes must not extend beyond the End of its start.
	kv.Sender
	// End returns the end of the part that has the changes directly after a timestamp. It is hlc.Max for the present part.
	End(after hlc.Timestamp) hlc.Timestamp
}

// ErrUnreachable means that a part of the History is in a cluster that does not answer.
var ErrUnreachable = errors.New("the changes from before the last switch are in the other cluster, which does not answer")

// Local is the History of a cluster that has always been the primary.
type Local struct{ kv.Sender }

// End implements History.
func (Local) End(hlc.Timestamp) hlc.Timestamp { return hlc.Max }
