package objectstore_test

// These tests run the same scenario on a folder and on a MinIO server, and check that wrong URLs are refused.

import (
	"context"
	"io/fs"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/server/objectstore/s3"
	"github.com/spanlite/spanlite/server/objectstore/s3test"
)

func TestFolder(t *testing.T) { testStore(t, "file://"+t.TempDir()+"/new/folder") }

func TestS3(t *testing.T) {
	url := s3test.Start(t).URL("some/path")
	testStore(t, url)
	for _, wrong := range []string{url + "x", strings.Replace(url, "//bucket", "//other", 1)} {
		s, err := objectstore.Open(wrong, s3.Open)
		require.NoError(t, err)
		_, getErr := s.Get(t.Context(), "a")
		_, listErr := s.List(t.Context(), "")
		for _, err := range []error{getErr, listErr, s.Put(t.Context(), "a", nil)} {
			require.Error(t, err)
			require.NotErrorIs(t, err, fs.ErrNotExist)
			require.NotContains(t, err.Error(), s3test.Secret)
		}
		s.Close()
	}
}

func testStore(t *testing.T, url string) {
	ctx := t.Context()
	s, err := objectstore.Open(url, s3.Open)
	require.NoError(t, err)
	defer s.Close()
	list := func(folder string) []string {
		names, err := s.List(ctx, folder)
		require.NoError(t, err)
		return names
	}
	require.Empty(t, list(""))
	_, err = s.Get(ctx, "a")
	require.ErrorIs(t, err, fs.ErrNotExist)
	for _, name := range []string{"a", "b/c", "b/d/e", "b.x", "a"} {
		require.NoError(t, s.Put(ctx, name, []byte("in "+name)))
	}
	data, err := s.Get(ctx, "b/d/e")
	require.NoError(t, err)
	require.Equal(t, "in b/d/e", string(data))
	require.Equal(t, []string{"a", "b.x", "b/"}, list(""))
	require.Equal(t, []string{"c", "d/"}, list("b/"))
	for _, name := range []string{"b/", "a", "a", "none/"} {
		require.NoError(t, s.Delete(ctx, name))
	}
	require.Equal(t, []string{"b.x"}, list(""))
	for _, name := range []string{"", "/", "./", "../x", "/x", "a//b"} {
		require.Error(t, s.Put(ctx, name, nil), name)
		require.Error(t, s.Delete(ctx, name), name)
	}
	over, cancel := context.WithCancel(ctx)
	cancel()
	_, err = s.List(over, "")
	require.ErrorIs(t, err, context.Canceled)
}

var wrongURLs = []string{
	"", "backups", "./backups", "s3:/bucket/x", "s3:bucket", "S3//bucket/x", "S3://bucket/x", "s3://", "s3:///x", "s3://bucket//x",
	"s3://bucket/../x", "gs://bucket/x", "https://host/x", "host:/x", "file://host/x", "file:/x", "/x?AWS_SECRET_ACCESS_KEY=hush",
	"s3://id:hush/hush@bucket/x", "s3:/id:hush@bucket", "s3://bucket/x?hush", "s3://bucket/x?SECRET=hush",
	"s3://bucket/x&AWS_SECRET_ACCESS_KEY=hush", "s3://bucket/xAWS_SECRET_ACCESS_KEY=hush", "s3://bucket/x?AWS_SECRET_ACCESS_KEY=hush",
	"s3://bucket?AWS_REGION=a&AWS_REGION=b", "s3://bucket?AWS_ENDPOINT=host:9000", "s3://bucket?AWS_ENDPOINT=http://id:hush@host",
	"s3://bucket?AWS_ENDPOINT=http://host?AWS_SECRET_ACCESS_KEY=hush",
}

func TestWrongURLs(t *testing.T) {
	for _, url := range wrongURLs {
		_, err := objectstore.Open(url, s3.Open)
		require.ErrorAs(t, err, new(*objectstore.URLError), url)
		require.NotContains(t, err.Error(), "hush")
	}
	_, err := objectstore.Open("s3://bucket/x", nil)
	require.ErrorContains(t, err, "no client for S3")
}

func FuzzOpen(f *testing.F) {
	for _, url := range wrongURLs {
		f.Add(url)
	}
	f.Fuzz(func(t *testing.T, url string) {
		if s, err := objectstore.Open(url, s3.Open); err == nil {
			s.Close()
		}
		require.NotContains(t, objectstore.Redact(url+"?AWS_SECRET_ACCESS_KEY=x"), "?")
	})
}
