package security

import (
	"errors"

	"kstorage/internal/base/problem"
)

// warnings are about settings that Kafka accepts, but that do not have their full effect.
type warnings []error

func (w *warnings) add(what, where, fix string) {
	*w = append(*w, &problem.Problem{What: what, Where: where, Fix: fix})
}

// addUnenforced adds a warning with the cause ErrNotEnforced.
func (w *warnings) addUnenforced(p problem.Problem) {
	p.Err = ErrNotEnforced
	*w = append(*w, &p)
}

func (w *warnings) addAll(problems []*problem.Problem) {
	for _, p := range problems {
		*w = append(*w, p)
	}
}

// Warnings returns what the operator should know about the settings: *problem.Problem, joined.
func (s *Server) Warnings() error {
	if s == nil {
		return nil
	}
	return errors.Join(s.warnings...)
}

// Warnings is like Server.Warnings.
func (c *Client) Warnings() error {
	if c == nil {
		return nil
	}
	return errors.Join(c.warnings...)
}
