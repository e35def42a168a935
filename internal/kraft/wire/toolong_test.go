package wire

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var tooLongString = strings.Repeat("x", maxStringBytes+1)

func TestResponseThatCannotBeEncoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			c.Handler = handlerFunc(func(context.Context, *Request) kmsg.Response {
				return &kmsg.UnregisterBrokerResponse{ErrorMessage: &tooLongString}
			})
		})
		c := s.dial()
		defer c.Close()
		c.Write(brokerRequest(1, 1))
		wantClosed(t, c)
		s.stop(t)
		if !strings.Contains(s.log.String(), "response cannot be encoded") {
			t.Errorf("log: %s", &s.log)
		}
	})
}

func TestRequestThatCannotBeEncoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(nil)
		defer s.stop(t)
		c := NewClient("peer:1", Self{}, s.Dial)
		defer c.Close()
		long := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: tooLongString}}}
		if _, err := c.Do(t.Context(), long); !errors.Is(err, ErrTooLong) {
			t.Errorf("a long topic name: %v", err)
		}
		valid := &kmsg.UnregisterBrokerRequest{BrokerID: 1}
		if _, err := c.Do(t.Context(), valid); err != nil {
			t.Errorf("the next request: %v", err)
		}
		named := NewClient("peer:1", Self{ClientID: tooLongString}, s.Dial)
		defer named.Close()
		if _, err := named.Do(t.Context(), valid); !errors.Is(err, ErrTooLong) {
			t.Errorf("a long client id: %v", err)
		}
	})
}
