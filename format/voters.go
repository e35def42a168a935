package format

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/javatext"
	"kstorage/internal/base/kafkaid"
	"kstorage/metaprops"
)

// ParseInitialControllers parses the list of --initial-controllers, id@host:port:directory-id,... (KIP-853), and
// returns the voters in the order of their ids. listenerName is the first of controller.listener.names; the voters have
// it in upper case, as Kafka writes it.
//
// It accepts what Kafka's tool accepts:
//   - White space and control characters around an entry are ignored. So is an empty entry, but not a blank one.
//   - Numbers can have a sign, leading zeros and digits of any script.
//   - Any host can have brackets; one with colons needs them. An empty host is localhost. Names are not looked up.
//
// IP addresses come out as Java writes them, 0:0:0:0:0:0:0:1 for ::1 and 127.0.0.1 for 127.1, and directory ids in
// canonical form.
//
// The error joins one *VoterError for each invalid entry, in the order of the list.
func ParseInitialControllers(list, listenerName string) ([]checkpoint.Voter, error) {
	var voters []checkpoint.Voter
	var errs []error
	list = javatext.Trim(list)
	for entry := range strings.SplitSeq(list, ",") {
		if entry == "" {
			continue
		}
		entry = javatext.Trim(entry)
		v, reason := parseVoter(entry, listenerName)
		if reason == "" {
			reason = conflict(voters, v)
		}
		if reason != "" {
			errs = append(errs, &VoterError{entry, reason})
			continue
		}
		voters = append(voters, v)
	}
	if errs != nil {
		return nil, errors.Join(errs...)
	}
	if voters == nil {
		return nil, &VoterError{list, "the list is empty"}
	}
	slices.SortFunc(voters, func(a, b checkpoint.Voter) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return voters, nil
}

// VoterError reports an invalid entry in a list of initial controllers.
type VoterError struct {
	Entry  string // without the blanks around it; the whole list if that has no entry
	Reason string
}

func (e *VoterError) Error() string {
	return fmt.Sprintf("initial controller %q: %s; the form is id@host:port:directory-id", e.Entry, e.Reason)
}

func newVoter(nodeID int32, directoryID metaprops.DirectoryID, listener, host string, port uint16) checkpoint.Voter {
	return checkpoint.Voter{
		NodeID:          nodeID,
		DirectoryID:     directoryID,
		Endpoints:       []checkpoint.Endpoint{{Name: strings.ToUpper(listener), Host: hostString(host), Port: port}},
		MaxKRaftVersion: 1,
	}
}

// parseVoter parses an entry. reason is "" if the entry is valid.
func parseVoter(entry, listenerName string) (v checkpoint.Voter, reason string) {
	if !utf8.ValidString(entry) {
		// Unlike Kafka: Java replaces the invalid bytes by U+FFFD, and no node has such a host.
		return v, "it is not valid UTF-8"
	}
	idText, rest, ok := strings.Cut(entry, "@")
	if !ok {
		return v, "there is no @ after the node id"
	}
	nodeID, err := javatext.ParseInt(idText, 32)
	if err != nil || nodeID < 0 {
		return v, fmt.Sprintf("node id %q is not a number from 0 to %d", idText, math.MaxInt32)
	}
	if bareIPv6(rest) {
		return v, "an IPv6 address needs brackets"
	}

	var host string
	if bracketed, found := strings.CutPrefix(rest, "["); found {
		host, rest, ok = strings.Cut(bracketed, "]")
		if !ok {
			return v, "there is no ] after the host"
		}
		rest, ok = strings.CutPrefix(rest, ":")
	} else {
		host, rest, ok = strings.Cut(rest, ":")
	}
	if !ok {
		return v, "there is no port after the host"
	}
	portText, directoryText, ok := strings.Cut(rest, ":")
	port, err := javatext.ParseInt(portText, 32)
	switch {
	case err != nil || port < 0 || port > math.MaxUint16:
		return v, fmt.Sprintf("port %q is not a number from 0 to %d", portText, math.MaxUint16)
	case !ok || directoryText == "":
		return v, "there is no directory id after the port"
	}
	directoryID, err := kafkaid.Parse(directoryText)
	if err != nil {
		return v, "directory id: " + err.Error()
	}
	return newVoter(int32(nodeID), metaprops.DirectoryID(directoryID), listenerName, host, uint16(port)), ""
}

// conflict returns why v cannot be a voter in addition to the others, or "".
func conflict(voters []checkpoint.Voter, v checkpoint.Voter) string {
	if slices.ContainsFunc(voters, func(other checkpoint.Voter) bool { return other.NodeID == v.NodeID }) {
		return fmt.Sprintf("node id %d is listed twice", v.NodeID)
	}
	if kafkaid.Reserved(uuid.UUID(v.DirectoryID)) {
		// Unlike Kafka, which writes such a voter, although a server refuses such a directory.
		return fmt.Sprintf("directory id %s is reserved", v.DirectoryID)
	}
	return ""
}

// bareIPv6 reports whether s is an IPv6 address without brackets, followed by a port and a directory id.
func bareIPv6(s string) bool {
	for range 2 {
		s = s[:max(0, strings.LastIndexByte(s, ':'))]
	}
	address, _, _ := strings.Cut(s, "%")
	_, ok := parseIPv6(address)
	return ok
}

// hostString returns host as Java's InetSocketAddress.getHostString does, without looking up names.
func hostString(host string) string {
	if host == "" {
		return "localhost"
	}
	if ip, ok := parseIPv4(host); ok {
		return ip.String()
	}
	address, zone, scoped := strings.Cut(host, "%")
	ip, ok := parseIPv6(address)
	switch {
	case !ok, scoped && (zone == "" || ip.Is4In6()):
		return host
	case ip.Is4In6():
		return ip.Unmap().String()
	}
	address = javatext.Address(ip)
	if !scoped {
		return address
	}
	if n, err := strconv.ParseUint(zone, 10, 31); err == nil {
		zone = strconv.FormatUint(n, 10)
	}
	// Unlike Kafka, which writes the host as given if this machine has no such interface. The other nodes are formatted
	// with the same list, and their records must not depend on interfaces.
	return address + "%" + zone
}

// parseIPv4 parses an IPv4 address of one to four decimal numbers; the last one fills the remaining bytes. Like Java,
// it accepts at most 15 characters, and leading zeros do not make a number octal.
func parseIPv4(s string) (netip.Addr, bool) {
	parts := strings.Split(s, ".")
	last := len(parts) - 1
	if len(s) > len("255.255.255.255") || last > 3 {
		return netip.Addr{}, false
	}
	var ip uint32
	for i, part := range parts {
		bits := 8
		if i == last {
			bits = 32 - 8*last
		}
		n, err := strconv.ParseUint(part, 10, bits)
		if err != nil {
			return netip.Addr{}, false
		}
		ip = ip<<bits | uint32(n)
	}
	return netip.AddrFrom4([4]byte{byte(ip >> 24), byte(ip >> 16), byte(ip >> 8), byte(ip)}), true
}

// parseIPv6 parses an IPv6 address without a zone. Like Java, it accepts any number of leading zeros, also in an IPv4
// address at the end.
func parseIPv6(s string) (netip.Addr, bool) {
	groups := strings.Split(s, ":")
	last := len(groups) - 1
	if ip, ok := parseIPv4(groups[last]); ok && strings.Count(groups[last], ".") == 3 {
		b := ip.As4()
		groups = append(groups[:last], fmt.Sprintf("%x", b[:2]), fmt.Sprintf("%x", b[2:]))
	}
	for i, group := range groups {
		if strings.HasPrefix(group, "0") && !strings.Contains(group, ".") {
			groups[i] = cmp.Or(strings.TrimLeft(group, "0"), "0")
		}
	}
	ip, err := netip.ParseAddr(strings.Join(groups, ":"))
	return ip, err == nil
}
