// Package s3test runs a MinIO server for tests.
package s3test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"
)

// Secret is the secret key of the server. Tests can check that it appears in no output.
const Secret = "s3cr3t+of/the-test"

const keyID, bucket = "tester", "bucket"

// Server is a MinIO server with one bucket.
type Server struct{ addr string }

// Installed reports whether the program minio is installed.
func Installed() bool {
	_, err := exec.LookPath("minio")
	return err == nil
}

// Start starts a server that runs until the test ends. It skips the test if MinIO is not installed.
func Start(t testing.TB) *Server {
	if !Installed() {
		t.Skip("minio is not installed")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &Server{addr: l.Addr().String()}
	require.NoError(t, l.Close())

	cmd := exec.Command("minio", "server", "--quiet", "--address", s.addr, "--certs-dir", t.TempDir(), t.TempDir())
	cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+keyID, "MINIO_ROOT_PASSWORD="+Secret, "MINIO_BROWSER=off", "MINIO_UPDATE=off")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	client, err := minio.New(s.addr, &minio.Options{Creds: credentials.NewStaticV4(keyID, Secret, ""), MaxRetries: 1})
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		return client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}) == nil
	}, 2*time.Minute, 50*time.Millisecond, "minio does not start")
	return s
}

// URL returns the URL of a path in the bucket, with credentials.
func (s *Server) URL(path string) string {
	return fmt.Sprintf("s3://%s/%s?AWS_ENDPOINT=http://%s&AWS_ACCESS_KEY_ID=%s&AWS_SECRET_ACCESS_KEY=%s", bucket, path, s.addr, keyID, Secret)
}
