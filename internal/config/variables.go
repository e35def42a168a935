package config

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/textfile"
	"kstorage/internal/config/javaprops"
)

const (
	variablePrefix = "KAFKA_"
	bitnamiPrefix  = "KAFKA_CFG_"
	secretsDir     = "/etc/kafka/secrets" // where Kafka's image expects stores and their passwords
)

// jvmVariables configure the JVM and its logging in Kafka's image. They are not settings.
var jvmVariables = []string{
	"KAFKA_GC_LOG_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_JMX_HOSTNAME", "KAFKA_JMX_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
	"KAFKA_LOG4J_LOGGERS", "KAFKA_LOG4J_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_OPTS", "KAFKA_TOOLS_LOG4J_LOGLEVEL",
	"KAFKA_VERSION",
}

// variables has the values of the KAFKA_* variables by name.
type variables map[string]string

// variableProperties returns the settings that the image apache/kafka derives from an environment. secrets is the
// directory of the files that the variables name.
func variableProperties(environ []string, secrets string, read textfile.RawReader) ([]property, error) {
	v := variables{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, variablePrefix) && !slices.Contains(jvmVariables, name) {
			v[name] = value
		}
	}
	v.deriveListeners()
	if err := v.deriveStores(secrets, read); err != nil {
		return nil, err
	}
	var out []property
	for _, name := range slices.Sorted(maps.Keys(v)) {
		// The image writes each value into server.properties as it is, so a backslash begins an escape.
		lines, err := javaprops.Parse([]byte(keyOfVariable(name) + "=" + v[name]))
		if err != nil {
			return nil, &problem.Problem{What: err.Error(), Where: name, Fix: "write two backslashes for one"}
		}
		for _, line := range lines {
			from := name
			if line.Line > 1 {
				from = fmt.Sprintf("%s line %d", name, line.Line)
			}
			line.Line = 0
			out = append(out, property{Property: line, resolved: line.Value, from: from})
		}
	}
	return out, nil
}

// keyOfVariable translates one underscore to a dot, two to an underscore, and three to a dash.
func keyOfVariable(name string) string {
	key := strings.ToLower(strings.TrimPrefix(name, variablePrefix))
	return strings.NewReplacer("...", "-", "..", "_").Replace(strings.ReplaceAll(key, "_", "."))
}

func variableOfKey(key string) string {
	return variablePrefix + strings.ToUpper(strings.NewReplacer(".", "_", "_", "__", "-", "___").Replace(key))
}

// spelled returns key, or its variable if the operator must set that instead.
func (c *Config) spelled(key string) string {
	if p, _ := c.given(key); c.File == environmentName || strings.HasPrefix(p.from, variablePrefix) {
		return variableOfKey(key)
	}
	return key
}

// bitnamiVariables describes the variables that only Bitnami's image takes for settings, or returns nil.
func (l *loader) bitnamiVariables() *problem.Problem {
	var names []string
	for _, p := range l.properties {
		if strings.HasPrefix(p.from, bitnamiPrefix) {
			names = append(names, p.from)
		}
	}
	if names == nil {
		return nil
	}
	return &problem.Problem{
		What:  "variables with the prefix " + bitnamiPrefix + " are not settings: only Bitnami's scripts read them",
		Where: problem.Abbreviate(names, 2),
		Fix:   "use the prefix " + variablePrefix + ", or pass --config with the file that these scripts have written",
	}
}

// deriveListeners lets a broker without KAFKA_LISTENERS bind its advertised ports on all interfaces.
//
// Unlike Kafka: a controller may have advertised listeners, which a dynamic quorum needs.
func (v variables) deriveListeners() {
	advertised, isController := v["KAFKA_ADVERTISED_LISTENERS"], v["KAFKA_PROCESS_ROLES"] == "controller"
	switch {
	case isController && advertised == "":
		delete(v, "KAFKA_ADVERTISED_LISTENERS")
	case !isController && advertised != "" && v["KAFKA_LISTENERS"] == "":
		v["KAFKA_LISTENERS"] = regexp.MustCompile(`://(\[.*?\]|[^:]*):`).ReplaceAllString(advertised, "://0.0.0.0:")
	}
}

// deriveStores replaces the variables that name a file in dir by the locations and passwords of the stores. The image
// does that if a listener whose name ends in SSL is advertised, and for the trust store only if clients authenticate.
func (v variables) deriveStores(dir string, read textfile.RawReader) error {
	if !strings.Contains(v["KAFKA_ADVERTISED_LISTENERS"], "SSL://") {
		return nil
	}
	stems := []string{"KAFKA_SSL_KEY", "KAFKA_SSL_KEYSTORE"}
	if auth := v["KAFKA_SSL_CLIENT_AUTH"]; strings.Contains(auth, "required") || strings.Contains(auth, "requested") {
		stems = append(stems, "KAFKA_SSL_TRUSTSTORE")
	}
	for _, stem := range stems {
		if name := v.take(stem + "_FILENAME"); name != "" {
			v[stem+"_LOCATION"] = filepath.Join(dir, name)
		}
		if name := v.take(stem + "_CREDENTIALS"); name != "" {
			password, err := read.Text(filepath.Join(dir, name))
			if err != nil { // The name may be the password by mistake.
				return &problem.Problem{What: "cannot read the password file: " + disk.Reason(err),
					Where: stem + "_CREDENTIALS", Fix: textfile.Fix(err, "set it to the name of a file in "+dir)}
			}
			v[stem+"_PASSWORD"] = string(password)
		}
	}
	return nil
}

func (v variables) take(name string) string {
	value := v[name]
	delete(v, name)
	return value
}
