package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Timeout is how long a test waits for an event. Only a failing test waits that long, also on a busy machine.
const Timeout = 4 * time.Minute

// Interval is the usual pause between two attempts.
const Interval = 10 * time.Millisecond

// Poll calls try until it returns nil, with a pause between the calls. After Timeout, it returns the last error.
func Poll(pause time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if time.Sleep(pause); ctx.Err() != nil {
			return fmt.Errorf("not within %v: %w", Timeout, err)
		}
	}
}

// Until waits until ok returns true. what names the event.
func Until(what string, ok func() bool) error {
	return Poll(Interval, func(context.Context) error {
		if ok() {
			return nil
		}
		return errors.New(what)
	})
}

// Get repeats an HTTP GET until ok accepts the response.
func Get(url string, ok func(code int, body []byte) bool) error {
	return GetWith(&http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}, url, ok)
}

// GetWith is Get with the caller's client.
func GetWith(client *http.Client, url string, ok func(code int, body []byte) bool) error {
	return Poll(Interval, func(context.Context) error {
		r, err := client.Get(url)
		if err != nil {
			return err
		}
		defer r.Body.Close()
		if body, err := io.ReadAll(r.Body); err != nil || !ok(r.StatusCode, body) {
			return fmt.Errorf("%s: %s, %v\n%s", url, r.Status, err, body)
		}
		return nil
	})
}
