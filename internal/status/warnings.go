package status

// Warnings returns those of the TLS settings: *problem.Problem, joined.
func (a *Access) Warnings() error {
	if a == nil {
		return nil
	}
	return a.security.Warnings()
}
