package config

// Sensitive reports whether the value of a dynamic configuration must be hidden: it is a password, or its name is
// unknown, as that of a plugin's setting is.
func Sensitive(resource int8, name string) bool {
	if resource == OfServer {
		return isSecret(name)
	}
	return findKey(resource, name) == nil
}
