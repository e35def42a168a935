package config

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/config/javaprops"
)

// Int returns the value of a setting of type int or short, or 0 if it has none (see Null). Like the other typed
// methods, it panics if Kafka does not define the key or defines it with another type.
func (c *Config) Int(key string) int {
	return int(c.value(key, intKind, shortKind).number)
}

// Long returns the value of a setting of type long.
func (c *Config) Long(key string) int64 {
	return c.value(key, longKind).number
}

// Bool returns the value of a setting of type boolean.
func (c *Config) Bool(key string) bool {
	return c.value(key, booleanKind).number == 1
}

// String returns the value of a setting of type string.
func (c *Config) String(key string) string {
	return c.value(key, stringKind).text
}

// List returns the value of a setting of type list: distinct entries, none of them empty. The caller must not change
// it.
func (c *Config) List(key string) []string {
	return c.value(key, listKind).list
}

// Null reports whether a setting, of any type, is neither set nor has a default.
func (c *Config) Null(key string) bool {
	v, _ := c.lookup(key)
	return v.null
}

// Has reports whether the file sets key. Kafka need not define it.
func (c *Config) Has(key string) bool {
	_, ok := c.given(key)
	return ok
}

// Source says where the value of a setting comes from: a line of the file, an override, or the default.
func (c *Config) Source(key string) string {
	p, ok := c.given(key)
	if !ok && key == "node.id" {
		p, ok = c.given("broker.id")
	}
	if !ok {
		return "the default"
	}
	if p.Line == 0 && strings.HasPrefix(p.from, fromOverride) && javaprops.IsName(strings.ToLower(p.Key)) {
		return p.from + " " + p.Key
	} else if p.Line == 0 {
		return p.from // the key may be the second line of a password
	}
	source := c.place(p.Line)
	if p.from != "" {
		source += ", from " + p.from
	}
	return source
}

// NodeIDSource names the key that sets the node id, and its Source.
func (c *Config) NodeIDSource() string {
	if !c.Has("node.id") {
		return "broker.id (" + c.Source("broker.id") + ")"
	}
	return "node.id (" + c.Source("node.id") + ")"
}

// DirectorySource names the key that sets a log directory or the metadata directory, and its Source.
func (c *Config) DirectorySource(dir string) string {
	key := "metadata.log.dir"
	if slices.Contains(c.LogDirs, dir) {
		key = c.dirsKey()
	}
	return key + " (" + c.Source(key) + ")"
}

// place names a line of the file, or only the file if line is 0.
func (c *Config) place(line int) string {
	if line == 0 {
		return c.File
	}
	return fmt.Sprintf("%s line %d", c.File, line)
}

func (c *Config) value(key string, kinds ...kind) value {
	v, k := c.lookup(key)
	if !slices.Contains(kinds, k) {
		panic(fmt.Sprintf("config: setting %s has another type", key))
	}
	return v
}

func (c *Config) lookup(key string) (value, kind) {
	s, ok := findSetting(key)
	if !ok {
		panic(fmt.Sprintf("config: no setting %q", key))
	}
	if v, ok := c.values[key]; ok {
		return v, s.kind
	}
	return s.defaultValue(), s.kind
}

// given returns the property with this key, if the file has one.
func (c *Config) given(key string) (property, bool) {
	i, ok := c.index[key]
	if !ok {
		return property{}, false
	}
	return c.properties[i], true
}

// isSecret reports whether the value of key must not be shown: it is a password, perhaps for a single listener, or
// Kafka does not define the key.
func isSecret(key string) bool {
	if strings.HasPrefix(key, "config.providers.") {
		return !strings.HasSuffix(key, ".class") && !strings.HasSuffix(key, ".param.allowlist.pattern") &&
			!strings.HasSuffix(key, ".param.allowed.paths")
	}
	s, ok := settingOf(key)
	return !ok || s.kind == passwordKind
}

// Sensitive reports whether the value of a dynamic configuration must be hidden: it is a password, or its name is
// unknown, as that of a plugin's setting is.
func Sensitive(resource int8, name string) bool {
	if resource == OfServer {
		return isSecret(name)
	}
	return findKey(resource, name) == nil
}
