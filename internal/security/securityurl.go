package security

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
)

// schemesOfJava are the schemes of URLs that Java can read, and kstorage cannot. "url" is a prefix of any other URL.
var schemesOfJava = []string{"ftp", "http", "https", "jar", "jmod", "jrt", "url"}

// locateSecurityFile returns the path of the file that Java reads for a value of -Djava.security.properties, or "" if
// Java ignores the value. Java takes it for a path if that exists, and otherwise for a URL. The error is for a URL that
// only Java may be able to read. It does not show the URL, which may have a password.
func locateSecurityFile(value string) (path string, err error) {
	if _, err := os.Stat(value); err == nil {
		return value, nil
	}
	scheme, _, hasScheme := strings.Cut(strings.ToLower(value), ":")
	switch {
	case hasScheme && scheme == "file":
		return pathOfFileURL(value)
	case hasScheme && slices.Contains(schemesOfJava, scheme):
		return "", fmt.Errorf("only Java reads a URL that begins with %q", scheme+":")
	}
	return "", nil
}

// pathOfFileURL returns "" for a file on another host. Java 25 ignores it, and older releases only try FTP. It is
// usually a slip such as file://conf/java.security, which restricts nothing under Java either.
func pathOfFileURL(text string) (path string, err error) {
	location, err := url.Parse(text)
	if err != nil {
		return "", errMalformedURL
	}
	if !slices.Contains([]string{"", "localhost", "~"}, strings.ToLower(location.Hostname())) {
		return "", nil
	}
	relative, err := url.PathUnescape(location.Opaque) // as in file:conf/java.security
	if err != nil {
		return "", errMalformedURL
	}
	return cmp.Or(location.Path, relative), nil
}

var errMalformedURL = errors.New("the URL is malformed")
