package client

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

// ParseBootstrap parses a list of addresses like that of bootstrap.servers: host:port, separated by commas. As Kafka's
// clients do, it drops a protocol before an address (PLAINTEXT://), and takes :9092 for localhost:9092. option is the
// source of the list, for errors.
func ParseBootstrap(list, option string) ([]string, error) {
	var out []string
	var errs []error
	examplePort := 9093
	if strings.HasSuffix(strings.ToLower(option), "server") { // the option or the variable for brokers
		examplePort = 9092
	}
	for _, entry := range strings.Split(list, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		address, err := parseAddress(entry)
		if err != nil {
			errs = append(errs, &problem.Problem{
				What:  err.Error(),
				Where: fmt.Sprintf("%s %q", option, list),
				Fix:   fmt.Sprintf("write host:port, as in localhost:%[1]d or [::1]:%[1]d", examplePort),
				Err:   problem.ErrWrongCall,
			})
			continue
		}
		out = append(out, address)
	}
	if len(errs) == 0 && len(out) == 0 {
		errs = append(errs, &problem.Problem{
			What: option + " has no address",
			Fix:  "write host:port, with commas between several",
			Err:  problem.ErrWrongCall,
		})
	}
	return out, errors.Join(errs...)
}

func parseAddress(entry string) (string, error) {
	if _, behind, ok := strings.Cut(entry, "://"); ok {
		entry = behind
	}
	host, port, err := net.SplitHostPort(entry)
	if err != nil || !config.IsHost(host) {
		return "", fmt.Errorf("%q is not an address of the form host:port", entry)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return "", fmt.Errorf("%q is not a port number", port)
	}
	// Go would dial an empty host too, but TLS and Kerberos need a name, and so do the messages.
	return net.JoinHostPort(cmp.Or(host, "localhost"), port), nil
}
