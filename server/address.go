package server

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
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
func (s *sockets) announced(l net.Listener, addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if advertised, _, _ := net.SplitHostPort(s.cfg.AdvertiseAddr); err == nil && allInterfaces(host) {
		addr = net.JoinHostPort(advertised, port)
	}
	return reachable(l, addr)
}

// allInterfaces reports whether a listener for host accepts connections on all interfaces.
func allInterfaces(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// sockets has the listeners of a node. Each is nil if the node has no such address.
type sockets struct {
	cfg                           *Config
	descriptors                   descriptors
	listen, sqlListen, httpListen net.Listener
}

// openSockets opens the listeners. It lowers cfg.MaxConnections to what the limit of open files permits.
func openSockets(cfg *Config, log *slog.Logger) (*sockets, error) {
	all := &sockets{cfg: cfg, descriptors: shareDescriptors(descriptorLimit())}
	d := &all.descriptors
	if cfg.MaxConnections > d.sql {
		log.Warn("the limit of open files permits fewer SQL connections than --max-connections; raise it with ulimit -n or LimitNOFILE", "wanted", cfg.MaxConnections, "allowed", d.sql)
		cfg.MaxConnections = d.sql
	}
	for _, l := range []struct {
		flag, addr string
		to         *net.Listener
		openMax    int
		turns      *turns
	}{
		{"--listen-addr", cfg.ListenAddr, &all.listen, d.nodes, nil},
		{"--sql-addr", cfg.SQLAddr, &all.sqlListen, cfg.MaxConnections + d.pending, new(turns)},
		{"--http-addr", cfg.HTTPAddr, &all.httpListen, d.web, nil},
	} {
		if l.addr == "" || l.addr == noSocket {
			continue
		}
		s, err := cfg.Network.Listen(l.addr)
		if err != nil {
			all.close()
			return nil, fmt.Errorf("%s=%s: %w", l.flag, l.addr, err)
		}
		if _, ok := s.(*net.TCPListener); ok {
			s = newBoundedListener(s, l.openMax, l.turns, log)
		}
		*l.to = s
	}
	return all, nil
}

func (s *sockets) close() {
	for _, l := range []net.Listener{s.listen, s.sqlListen, s.httpListen} {
		if l != nil {
			l.Close()
		}
	}
}

func (s *sockets) sqlAddr() string { return s.announced(s.sqlListen, s.cfg.SQLAddr) }

func (s *sockets) advertised() string {
	if s.cfg.AdvertiseAddr != "" {
		return s.cfg.AdvertiseAddr
	}
	return reachable(s.listen, s.cfg.ListenAddr)
}

// joinAddrs returns the join addresses without this node's own.
func (s *sockets) joinAddrs() []string { return slices.DeleteFunc(slices.Clone(s.cfg.Join), s.isSelf) }

// isSelf reports whether a join address is this node's own. If it does not recognise the address, the node calls itself and
// refuses the call, which is harmless.
func (s *sockets) isSelf(addr string) bool {
	own := []string{s.cfg.ListenAddr, s.cfg.AdvertiseAddr}
	if s.listen != nil {
		own = append(own, s.listen.Addr().String())
	}
	if slices.Contains(own, addr) {
		return true
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil || s.listen == nil {
		return false
	}
	listen, ok := s.listen.Addr().(*net.TCPAddr)
	return ok && listen.IP.Equal(net.IPv4(127, 0, 0, 1)) && host == "localhost" && port == fmt.Sprint(listen.Port)
}
