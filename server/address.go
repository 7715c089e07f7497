package server

import (
	"net"
	"os"
)

// reachable returns the address under which others reach a listener that was opened at addr. It has the host that the operator
// gave and the actual port. If the listener accepts connections on all interfaces, the host is the machine's name.
func reachable(l net.Listener, addr string) string {
	if l == nil {
		return ""
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return l.Addr().String()
	}
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		return l.Addr().String()
	}
	if allInterfaces(host) {
		if host, err = os.Hostname(); err != nil {
			return l.Addr().String()
		}
	}
	return net.JoinHostPort(host, port)
}

// announced is like reachable, but prefers the host of AdvertiseAddr to the machine's name. Others may be unable to resolve that
// name, as with a container.
func (n *Node) announced(l net.Listener, addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if advertised, _, _ := net.SplitHostPort(n.cfg.AdvertiseAddr); err == nil && allInterfaces(host) {
		addr = net.JoinHostPort(advertised, port)
	}
	return reachable(l, addr)
}

// allInterfaces reports whether a listener for host accepts connections on all interfaces.
func allInterfaces(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
