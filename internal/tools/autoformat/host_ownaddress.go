package autoformat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/wire"
)

// Mistakes in a controller's own address. The node finds itself in the list by comparing names, because a name may
// resolve differently on each machine. So the lookups here only explain a wait, and never make the node a voter.

const (
	lookupTimeout = 2 * time.Second
	listKey       = "controller.quorum.bootstrap.servers"

	// joinExisting comes before any advice that makes a node the only voter, which would create a second cluster.
	joinExisting = "to join an existing cluster, list its controllers in " + listKey

	replaceWildcard = "write one address at which the other nodes reach it into its advertised.listeners, and into " +
		listKey + " of all nodes"
)

// addressCheck looks for those mistakes.
type addressCheck struct{ *node }

// addressView is what the names in a controller's configuration stand for.
type addressView struct {
	machine  evidence.Value[[]netip.Addr]            // the addresses of this machine
	resolved map[string]evidence.Value[[]netip.Addr] // by host
}

// diagnosis is what is wrong with the address. The zero value has found nothing.
type diagnosis struct {
	own   []string // the entries of the list that lead to this node, although it advertises none of them
	final bool     // none of them can come to stand for another controller, as the name of a service can
	fixes []string
}

// boundListener returns the first controller listener.
func (c *addressCheck) boundListener() config.Listener {
	isFirst := func(l config.Listener) bool { return l.Name == c.Config.ControllerListener() }
	return c.Config.Listeners[slices.IndexFunc(c.Config.Listeners, isFirst)]
}

// lookUpAddresses gathers the view of a controller. It looks up only the names that diagnose needs.
func (c *addressCheck) lookUpAddresses(ctx context.Context) addressView {
	view := addressView{resolved: map[string]evidence.Value[[]netip.Addr]{}}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	bound := c.boundListener().Host
	view.resolved[bound] = c.resolve(ctx, bound)
	ips, _ := view.resolved[bound].Get()
	if c.self != "" && !addressing.BoundLoopback(ips).IsValid() {
		return view
	}
	view.machine = c.machineAddresses()
	for _, address := range slices.Concat([]string{c.advertised()}, c.voters, c.peers()) {
		if _, isResolved := view.resolved[hostOf(address)]; !isResolved {
			view.resolved[hostOf(address)] = c.resolve(ctx, hostOf(address))
		}
	}
	return view
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func (c *addressCheck) resolve(ctx context.Context, host string) evidence.Value[[]netip.Addr] {
	if ip, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0")); err == nil {
		return evidence.Of([]netip.Addr{ip})
	}
	lookUp := c.Resolve
	if lookUp == nil && c.Dial != nil {
		return evidence.Missing[[]netip.Addr]("the node does not use this machine's network")
	}
	if lookUp == nil {
		lookUp = net.DefaultResolver.LookupNetIP
	}
	ips, err := lookUp(ctx, "ip", host)
	if err != nil {
		return evidence.Missing[[]netip.Addr]("%v", err)
	}
	var plain []netip.Addr
	for _, ip := range ips {
		plain = append(plain, ip.Unmap())
	}
	return evidence.Of(plain)
}

func (c *addressCheck) machineAddresses() evidence.Value[[]netip.Addr] {
	list := c.Addresses
	if list == nil && c.Dial != nil {
		return evidence.Missing[[]netip.Addr]("the node does not use this machine's network")
	}
	if list == nil {
		list = net.InterfaceAddrs
	}
	addresses, err := list()
	if err != nil {
		return evidence.Missing[[]netip.Addr]("%v", err)
	}
	return evidence.Of(addressing.IPsOf(addresses))
}

// resolvesOnlyTo reports whether a host is known to have addresses, and all of them match.
func (v addressView) resolvesOnlyTo(host string, matches func(netip.Addr) bool) bool {
	ips, _ := v.resolved[host].Get()
	return len(ips) > 0 && !slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !matches(ip) })
}

// leadsTo reports whether a connection to an address is known to arrive at a listener of this machine.
func (v addressView) leadsTo(address string, l config.Listener) bool {
	host, port, _ := net.SplitHostPort(address)
	bound, _ := v.resolved[l.Host].Get()
	machine, _ := v.machine.Get()
	bindsAll := slices.ContainsFunc(bound, netip.Addr.IsUnspecified)
	isBound := func(ip netip.Addr) bool {
		if bindsAll {
			return ip.IsLoopback() || slices.Contains(machine, ip)
		}
		return slices.Contains(bound, ip)
	}
	return port == strconv.Itoa(l.Port) && v.resolvesOnlyTo(host, isBound)
}

// diagnose judges the view of a controller.
func (c *addressCheck) diagnose(v addressView) diagnosis {
	var d diagnosis
	if c.joinOnly == c.notListed() {
		d.own = slices.DeleteFunc(slices.Clone(c.voters), func(entry string) bool {
			return !v.leadsTo(entry, c.boundListener())
		})
	}
	if len(d.own) > 0 {
		d.fixes = c.fixOwnEntries(d.own)
		mayMove := func(entry string) bool {
			isName := net.ParseIP(hostOf(entry)) == nil
			return isName && !v.resolvesOnlyTo(hostOf(entry), netip.Addr.IsLoopback)
		}
		d.final = !slices.ContainsFunc(d.own, mayMove)
	}
	if cause := c.loopbackCause(v); cause != "" {
		d.fixes = append(d.fixes, cause)
	}
	return d
}

// fixOwnEntries returns the lines with which the node finds itself in the list.
func (c *addressCheck) fixOwnEntries(own []string) []string {
	list := slices.DeleteFunc(slices.Clone(c.voters), func(entry string) bool { return slices.Contains(own, entry) })
	changeList := fmt.Sprintf("set %s=%s on all nodes", listKey, strings.Join(append(list, c.advertised()), ","))
	if c.Config.Addresses().WouldStoreWildcard() {
		changeList = replaceWildcard
	}
	purpose := "to make the node an initial voter, "
	if len(list) == 0 {
		purpose = joinExisting + "\nonly for a new cluster, "
	}
	cause := strings.Join(own, " and ") + " in the list is this machine; " + purpose
	if len(own) > 1 {
		return []string{cause + changeList}
	}
	changeListener := "set " + c.Config.LineToAdvertise(own[0])
	if addressing.IsLoopback(own[0]) { // nodes on other machines could not reach that address
		return []string{cause + changeList, "or, if all nodes of a new cluster are on this machine, " + changeListener}
	}
	return []string{cause + changeListener}
}

// loopbackCause explains a host name that /etc/hosts maps to a loopback address, as Debian does, or returns "".
func (c *addressCheck) loopbackCause(v addressView) string {
	resolve := func(address string) []netip.Addr {
		ips, _ := v.resolved[hostOf(address)].Get()
		return ips
	}
	machine, _ := v.machine.Get()
	if fix := c.Config.FixLoopbackListener(c.peers(), resolve, machine); fix != "" {
		return fix
	}
	host := hostOf(c.advertised())
	isElsewhere := func(address string) bool {
		return !addressing.IsLoopback(address) && !strings.EqualFold(hostOf(address), host)
	}
	advertisesHostName := c.self == "" && c.Config.AdvertisedControllerListeners[0].Host == ""
	if advertisesHostName && v.resolvesOnlyTo(host, netip.Addr.IsLoopback) && slices.ContainsFunc(c.peers(), isElsewhere) {
		return fmt.Sprintf("without a host in advertised.listeners, this node advertises the machine's name %s, "+
			"which resolves to the loopback address %v (see /etc/hosts)", host, resolve(c.advertised())[0])
	}
	return ""
}

// diagnoseAddress sets m.diagnosis.
func (m *host) diagnoseAddress(ctx context.Context) {
	check := addressCheck{m.node}
	view := check.lookUpAddresses(ctx)
	d := check.diagnose(view)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.diagnosis = d
	signal(m.changed)
}

// checkNotAlone ends the wait of a controller that polls nothing but its own closed port.
func (m *host) checkNotAlone() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	mayRespond := func(address string) bool {
		return !slices.Contains(m.diagnosis.own, address) || !errors.Is(m.reports[address].err, wire.ErrRefused)
	}
	if !m.diagnosis.final || slices.ContainsFunc(m.peers(), mayRespond) {
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("node %d would wait for itself: %s", m.Config.NodeID, m.joinOnly),
		Where: m.Config.Source(listKey),
		Fix:   strings.Join(m.diagnosis.fixes, "\n"),
	}
}
