package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server"
)

func newHealth() *cobra.Command {
	var addr string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Ask a node whether it serves clients",
		Long: `Ask a node whether it serves clients, as a load balancer does with /health. The exit
code is 0 if it does. Otherwise it is 1, and the command prints the reason. It needs no
certificate, and does not verify that of the node.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			err := askHealth(ctx, "https://"+addr)
			if errors.Is(err, http.ErrSchemeMismatch) {
				err = askHealth(ctx, "http://"+addr)
			}
			if err == nil {
				fmt.Println("ok")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&addr, "http-addr", "127.0.0.1:"+server.DefaultHTTPPort, "--http-addr of the node")
	cmd.Flags().DurationVar(&timeout, "timeout", 3*time.Second, "give up after this long")
	return cmd
}

// askHealth returns nil if the node at the URL serves clients.
func askHealth(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/health", nil)
	if err != nil {
		return err
	}
	// The request has no secret, and the node's certificate may lack the address that a check on its own machine uses.
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	reason, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // the status is enough if this fails
	return fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(reason)))
}
