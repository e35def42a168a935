package config

import (
	"strings"
	"testing"
)

func TestCheckControllerLists(t *testing.T) {
	const servers, voters = "controller.quorum.bootstrap.servers=", "controller.quorum.voters="
	for line, loses := range map[string]bool{
		servers + "a:9093 b:9093 c:9093":           true,
		servers + "a:9093,b:9093;c:9093":           true,
		servers + "a b:9093":                       true,
		servers + "1@a:9093 2@b:9093":              true,
		servers + "SSL://a:9093 SSL://b:9093":      true,
		servers + "[::1]:9093 [::2]:9093":          true,
		voters + "1@a:9093 b:9093":                 true,
		voters + "1@a:9093,1@b:9093":               true,
		servers + "a:9093, b:9093, a:9093":         false,
		servers + "1@a:9093,2@CONTROLLER://b:9093": false,
		servers + "SASL_SSL://[::1]:9093":          false,
		voters + "1@ a:9093,2@b:9093":              false,
		voters + "1@a:9093,1@A:9093":               false,
	} {
		conf, err := kafkaCase{Base: "combined", Lines: line}.loadLeniently(t)
		if err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		warnings := strings.Join(conf.Warnings, "\n")
		warns := strings.Contains(warnings, "only the last one is used") || strings.Contains(warnings, "does not count")
		if err := conf.CheckControllerLists(); loses != (err != nil) || loses != warns {
			t.Errorf("%s: %v, warnings %q", line, err, conf.Warnings)
		}
	}
}
