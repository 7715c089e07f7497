package login

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/sql/catalog"
)

// unleased is the catalog of a node that gets no lease.
type unleased struct{ catalog.EmptySource }

var errNoLease = errors.New("no lease")

func (unleased) Await(context.Context) (hlc.Timestamp, error) { return 0, errNoLease }

// TestRulesNeedLease shows that a node does not apply access rules which may be outdated.
func TestRulesNeedLease(t *testing.T) {
	for _, c := range []struct {
		user, certificate string
		insecure          bool
		want              error
	}{
		{"ada", "ada", false, errNoLease}, {"ada", "", true, errNoLease}, {"root", "", false, errNoLease}, {"root", "root", false, nil}, {"root", "", true, nil},
	} {
		a := &Authenticator{Catalog: unleased{}, Insecure: c.insecure}
		_, err := a.Challenge(pgwire.Login{User: c.user, Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, Certificate: c.certificate})
		require.Equal(t, c.want, err, "%+v", c)
	}
	_, _, err := (&Authenticator{Catalog: unleased{}}).Credentials("ada") // a client can delay its proof until the lease has expired
	require.Equal(t, errNoLease, err)
}

func TestVerifier(t *testing.T) {
	c, err := parseVerifier("SCRAM-SHA-256$4096:QnCBpPxqlZFYvkC5JCXLcg==$V9hYVBkhPrWxeHPGPk3MdHSSYlNvqfJwJpbHpAXQ8XA=:GRwhRSnSGDgEu5xIx7sg5XBUNnd8rdiA4DqwTBGOhNw=")
	require.NoError(t, err)
	require.Equal(t, 4096, c.Iters)
	require.Len(t, c.Salt, 16)
	for _, bad := range []string{"", "md5abc", "SCRAM-SHA-256$0:AA==$AA==:AA==", "SCRAM-SHA-256$4096:AA==$AA==:AA==", "SCRAM-SHA-256$4096$x:y"} {
		_, err := parseVerifier(bad)
		require.Error(t, err, bad)
	}
}
